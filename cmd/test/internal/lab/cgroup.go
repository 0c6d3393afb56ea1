package lab

import (
	"errors"

	"github.com/mooring-dev/mooring/bpf/kerneltest/cgroups"
)

// Apart moves a process to a new cgroup. leave moves it back, unless it has exited, and removes the cgroup.
func Apart(pid int, name string) (leave func() error, err error) {
	dir := cgroups.Dir(name)
	leave = func() error { return errors.Join(cgroups.Move(cgroups.Dir("")+"/", pid), cgroups.Remove(dir)) }
	return leave, errors.Join(cgroups.Create(dir), cgroups.Move(dir, pid))
}
