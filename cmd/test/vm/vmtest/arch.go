package main

// architecture is that of the guest, by its name in Go and Debian. The host is always amd64.
type architecture string

const (
	amd64 architecture = "amd64"
	arm64 architecture = "arm64"
)

// platform is what differs between the guests of two architectures.
type platform struct {
	emulator  string // the program in QEMU's tree
	machine   string
	processor string // without KVM
	cmdline   string
	kernel    string // the default version
}

func (a architecture) platform() platform {
	if a == arm64 {
		return platform{
			emulator: "usr/bin/qemu-system-aarch64",
			machine:  "virt,gic-version=3",
			// The core of Ampere Altra and Graviton2. Unlike "max", it has no pointer
			// authentication, which is very slow to emulate.
			processor: "neoverse-n1",
			cmdline:   "console=ttyAMA0",
			// Linux 6.1 has no fentry, fmod_ret or BPF LSM hooks on arm64.
			kernel: "6.12",
		}
	}

	return platform{
		emulator: "usr/bin/qemu-system-x86_64",
		machine:  "q35",
		// With ERMS or FSRM, the kernel and the C library copy memory with "rep movsb", which
		// QEMU executes byte by byte. LA57 adds a level to every page table walk.
		processor: "max,-erms,-fsrm,-la57",
		// Linux distrusts the TSC of an emulated two-socket machine, although QEMU derives both
		// from one counter. It would use the emulated HPET, which is ten times slower to read.
		cmdline: "console=ttyS0 tsc=reliable",
		kernel:  "6.1",
	}
}
