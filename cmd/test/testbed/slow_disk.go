package testbed

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/cmd/test/kit/rig"
)

// Detaching a mounted loop device takes effect when the sandbox ends.
const formatScript = `device=$(losetup --find --show --direct-io=on "$0"); trap 'losetup -d $device' EXIT
mkfs.ext4 -q -b 4096 -N 4096 -E nodiscard,lazy_itable_init=0 $device; mkdir -p "$1"; mount -o noatime $device "$1"`

// Disk is a block device in memory whose requests take a set time.
type Disk struct {
	bed      *Bed
	dir      string
	settings io.Writer
}

// SlowDisk puts all volumes on one Disk. Call it before the first pod starts.
func (b *Bed) SlowDisk() *Disk { return b.SlowVolume("") }

// SlowVolume puts one claim on its own Disk. Call it before the claim's pod starts.
func (b *Bed) SlowVolume(claim string) *Disk {
	d := &Disk{bed: b, dir: b.Volume(claim)}
	dir := b.Dir + "/disk-" + claim
	b.check(os.Mkdir(dir, 0o700))
	b.check(d.mountImage(dir))
	_, err := rig.Run(exec.Command("sh", "-ec", formatScript, dir+"/image", d.dir))
	b.check(err)
	return d
}

// mountImage starts the FUSE server as a process outside the sandbox's mount namespace. A server inside it can
// deadlock when it is killed: its exit waits for the file system on the disk, which waits for the server.
func (d *Disk) mountImage(dir string) error {
	// os.OpenFile would make the descriptor non-blocking.
	fd, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open /dev/fuse: %w", err)
	}
	connection := os.NewFile(uintptr(fd), "/dev/fuse")
	defer connection.Close()
	options := fmt.Sprintf("fd=%d,rootmode=%o,user_id=0,group_id=0,allow_other", fd, unix.S_IFDIR)
	if err := unix.Mount("disk", dir, "fuse", 0, options); err != nil {
		return fmt.Errorf("mount %s: %w", dir, err)
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	server := exec.Command("nsenter", "--mount", fmt.Sprint("--target=", os.Getppid()), self)
	server.Env = append(os.Environ(), diskServerVariable+"=true")
	server.ExtraFiles = []*os.File{connection}

	d.settings, err = server.StdinPipe()
	if err != nil {
		return err
	}

	d.bed.start(server)
	return nil
}

// Set makes the disk serve that many concurrent requests, in their order of arrival.
func (d *Disk) Set(channels int, each time.Duration) {
	_, err := fmt.Fprintln(d.settings, channels, int64(each))
	d.bed.check(err)
}

// Count makes the kernel count a pod's requests. On cgroup v1, that takes a limit.
func (d *Disk) Count(p *Pod) {
	var stat unix.Stat_t

	d.bed.check(unix.Stat(d.dir, &stat))
	if kerneltest.CgroupV1() {
		limit := fmt.Sprintf("%d:%d 100000000000", unix.Major(stat.Dev), unix.Minor(stat.Dev))
		d.bed.check(p.container().cgroup.write("blkio.throttle.read_bps_device", limit))
		d.bed.check(p.container().cgroup.write("blkio.throttle.write_bps_device", limit))
	}
}
