package testbed

import (
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	// diskServerVariable makes the test binary serve the image of a Disk.
	diskServerVariable = "MOORING_TEST_DISK_SERVER"
	diskBytes          = 256 << 20
)

// Main is the TestMain of a package with scenarios.
func Main(m *testing.M) {
	if os.Getenv(diskServerVariable) != "" {
		log.Fatal(serveDisk())
	}
	m.Run()
}

// serveDisk serves the FUSE connection that it inherits, and reads the arguments of Disk.Set from standard input.
func serveDisk() error {
	image := &diskImage{free: make([]time.Time, 1)}
	image.Data = make([]byte, diskBytes)
	root := &fs.Inode{}
	_, err := fs.Mount("/dev/fd/3", root, &fs.Options{
		MountOptions: fuse.MountOptions{MaxBackground: 1024, ExtraCapabilities: fuse.CAP_ASYNC_DIO},
		OnAdd: func(ctx context.Context) {
			root.AddChild("image", root.NewPersistentInode(ctx, image, fs.StableAttr{}), false)
		},
	})
	if err != nil {
		return err
	}

	for {
		var channels int
		var each time.Duration
		if _, err := fmt.Scanln(&channels, &each); err != nil {
			return fmt.Errorf("read the disk's settings: %w", err)
		}
		image.mu.Lock()
		image.free = make([]time.Time, channels)
		image.each = each
		image.mu.Unlock()
	}
}

type diskImage struct {
	fs.MemRegularFile
	mu sync.Mutex
	// free has the time at which each channel finishes its queue.
	free []time.Time
	each time.Duration
}

func (*diskImage) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, fs.OK
}

// Allocate makes the loop device write zeros itself.
func (*diskImage) Allocate(context.Context, fs.FileHandle, uint64, uint64, uint32) syscall.Errno {
	return syscall.EOPNOTSUPP
}

func (*diskImage) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno { return fs.OK }

func (d *diskImage) Read(ctx context.Context, f fs.FileHandle, dest []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	d.queue()
	return d.MemRegularFile.Read(ctx, f, dest, offset)
}

func (d *diskImage) Write(ctx context.Context, f fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	d.queue()
	return d.MemRegularFile.Write(ctx, f, data, offset)
}

// queue waits until the first free channel has served one more request.
func (d *diskImage) queue() {
	d.mu.Lock()
	slices.SortFunc(d.free, time.Time.Compare)
	wait := max(0, time.Until(d.free[0])) + d.each
	d.free[0] = time.Now().Add(wait)
	d.mu.Unlock()
	time.Sleep(wait)
}
