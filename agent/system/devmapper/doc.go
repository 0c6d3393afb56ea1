// Package devmapper is the fault back end that delays I/O on a device-mapper device in use, such as an LVM
// volume. It replaces the device's table with an equivalent dm-delay table, and later restores the
// original. A change of class Table specifies the device and the delay.
//
// The device must have only linear segments, which dm-delay can reproduce exactly. One file system must
// be its only user.
//
// The kernel suspends the device, swaps the table and resumes it in one call (do_resume in
// drivers/md/dm-ioctl.c), so an agent crash cannot leave it suspended. The file system is neither frozen
// nor flushed, which would take too long on a delayed device.
//
// A delay has no timeout in the kernel. The caller must first journal it and arm a watchdog (see package
// keeper). Revert is idempotent, works in any process, and skips a device whose table another program
// has changed.
//
// The caller needs CAP_SYS_ADMIN and access to /dev/mapper/control. It does not wait for udev, which
// handles a swap like any change event and keeps the device's links.
//
// The delay applies to each block request, not to each system call. One commit may issue several
// requests in sequence, for the data and for the file system's journal.
package devmapper
