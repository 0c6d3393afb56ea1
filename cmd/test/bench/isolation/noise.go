package main

import (
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/vm/bed"
)

// noiseCommand makes this program a neighbor.
const noiseCommand = "noise"

// startNoise starts one kind of noise in each pod.
func (b *bench) startNoise(kind string, pods ...bed.Pod) (stop func(), err error) {
	var stops []func()
	for _, p := range pods {
		args := []string{b.Bin + "/isolation", noiseCommand, kind}
		if p == archive {
			args = append([]string{"nsenter", "--net=/run/netns/archive"}, args...)
		}
		stop, err := p.Run(exec.Command(args[0], args[1:]...))
		if err != nil {
			return nil, err
		}
		stops = append(stops, stop)
	}

	return func() {
		for _, stop := range stops {
			stop()
		}
	}, nil
}

// makeNoise returns only after an error.
func makeNoise(kind string) error {
	noise := map[string]struct {
		threads int
		run     func() error
	}{
		"reads":       {32, func() error { return readRandomly(0) }},
		"light reads": {1, func() error { return readRandomly(100 * time.Millisecond) }},
		"writes":      {1, writeBuffered}, "cache": {1, fillCache}, "cpu": {1, burn}, "network": {4, send},
	}[kind]
	failed := make(chan error)
	for range noise.threads {
		go func() { failed <- noise.run() }()
	}
	return <-failed
}

func readRandomly(pause time.Duration) error {
	f, errOpen := os.OpenFile("/dev/dm-1", os.O_RDONLY|unix.O_DIRECT, 0)
	page, err := unix.Mmap(-1, 0, 8192, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	for err = errors.Join(errOpen, err); err == nil; time.Sleep(pause) {
		_, err = f.ReadAt(page, rand.Int64N(1<<15)*8192)
	}
	return err
}

func writeBuffered() error {
	f, err := os.Create("/volume1/out")
	for chunk := make([]byte, 32<<20); err == nil; {
		_, err = f.WriteAt(chunk, 0)
		err = errors.Join(err, f.Sync())
	}
	return err
}

// fillCache needs no disk. It reads each part of a sparse file twice, so that its pages become active.
func fillCache() error {
	f, err := os.Open("/volume1/sparse")
	for chunk, n := make([]byte, 1<<20), int64(0); err == nil; n++ {
		_, err = f.ReadAt(chunk, n/2%3072<<20)
	}
	return err
}

func burn() error {
	for {
		_ = time.Now()
	}
}

func send() error {
	conn, err := net.Dial("tcp", sinkAddress)
	for chunk := make([]byte, 64<<10); err == nil; {
		_, err = conn.Write(chunk)
	}
	return err
}
