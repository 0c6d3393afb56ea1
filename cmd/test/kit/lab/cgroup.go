package lab

import (
	"errors"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
)

// Apart moves a process to a new cgroup. leave moves it back, unless it has exited, and removes the cgroup.
func Apart(pid int, name string) (leave func() error, err error) {
	dir := kerneltest.CgroupDir(name)
	leave = func() error {
		return errors.Join(kerneltest.MoveToCgroup(kerneltest.CgroupDir("")+"/", pid), kerneltest.RemoveCgroup(dir))
	}
	return leave, errors.Join(kerneltest.CreateCgroup(dir), kerneltest.MoveToCgroup(dir, pid))
}
