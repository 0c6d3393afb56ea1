package bed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

const (
	// Volume is the device-mapper name of the file system of orders.
	Volume      = "orders"
	volumeImage = "/scratch/orders.img"
)

// MakeVolume gives orders a volume of its own, as LVM would make it. After a restart of the
// machine it has what was on it.
func (d *Bed) MakeVolume() error {
	kept := d.KeepData
	if !kept {
		if err := errors.Join(os.WriteFile(volumeImage, nil, 0o600), os.Truncate(volumeImage, 1<<30)); err != nil {
			return fmt.Errorf("make a volume: %w", err)
		}
	}

	script := `set -e
		modprobe -a loop dm-mod 2>/dev/null || true # which some kernels have built in
		loop=$(losetup --find --show "$1")
		dmsetup create --noudevsync "$2" --table "0 $(blockdev --getsz "$loop") linear $loop 0"
		disk=/dev/dm-$(dmsetup info -c --noheadings -o minor "$2")
		[ "$4" = kept ] || mkfs.ext4 -q "$disk"
		mkdir -p "$3"
		mount "$disk" "$3"`
	out, err := exec.Command("/bin/sh", "-c", script, "sh", volumeImage, Volume, filepath.Join("/scratch", "orders"),
		map[bool]string{true: "kept"}[kept]).CombinedOutput()
	if err != nil {
		return fmt.Errorf("make a volume: %w: %s", err, out)
	}
	return nil
}
