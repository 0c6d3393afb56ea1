package statedisk

import (
	"context"
	"path/filepath"
	"time"
)

// briefWait is how long monitoring waits for a write before it continues from memory.
const briefWait = 2 * time.Second

// File is a state file whose newest content is saved as soon as the disk accepts it. Do not use it for the record of a
// change, which must not reach the disk after the change has been rejected.
type File struct {
	disk *Disk
	path string

	// The disk's lock guards the following fields. unsaved is nil if the disk has the newest content.
	unsaved *[]byte
	// writing is nil unless a goroutine writes. began is when its current write started.
	writing chan struct{}
	began   time.Time
	err     error
}

// File returns the file with the given name. Call it once for each name.
func (d *Disk) File(name string) *File {
	d.mu.Lock()
	defer d.mu.Unlock()

	f := &File{disk: d, path: filepath.Join(d.dir, name)}
	d.files = append(d.files, f)
	return f
}

// Path returns the location of the file.
func (f *File) Path() string { return f.path }

// Set replaces the content. It does not block.
func (f *File) Set(data []byte) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()

	f.unsaved = &data
	f.startWriting()
}

// Err returns why the last write has failed, or nil. It does not block.
func (f *File) Err() error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	return f.err
}

// Await returns nil once the disk has the newest content. It fails if the write fails or stalls, or if ctx ends.
func (f *File) Await(ctx context.Context) error { return f.awaitFor(ctx, f.disk.StalledAfter) }

// AwaitBriefly is like Await, for a caller that continues after an error.
func (f *File) AwaitBriefly(ctx context.Context) error {
	return f.awaitFor(ctx, min(briefWait, f.disk.StalledAfter))
}

func (f *File) awaitFor(ctx context.Context, limit time.Duration) error {
	f.disk.mu.Lock()
	writing := f.writing
	deadline := f.began.Add(limit)
	f.disk.mu.Unlock()

	if writing != nil && f.disk.Stalled() == nil {
		await(ctx, writing, deadline)
	}

	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()

	switch {
	case f.unsaved == nil:
		return nil
	case f.err != nil:
		return f.disk.describe(f.err)
	}
	return f.disk.describe(ErrStalled)
}

// startWriting needs the disk's lock.
func (f *File) startWriting() {
	if f.unsaved == nil || f.writing != nil {
		return
	}

	f.writing = make(chan struct{})
	f.began = time.Now()
	go f.write()
}

// write continues until it has tried the newest content.
func (f *File) write() {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()

	for tried := (*[]byte)(nil); tried != f.unsaved; {
		tried = f.unsaved
		f.began = time.Now()

		f.disk.mu.Unlock()
		err := f.disk.Write(f.path, *tried)
		f.disk.mu.Lock()

		f.err = err
		if err == nil && tried == f.unsaved {
			f.unsaved = nil
			break
		}
	}

	close(f.writing)
	f.writing = nil
}
