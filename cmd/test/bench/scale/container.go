package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/yaml"

	"github.com/mooring-dev/mooring/cmd/test/kit/kerneltest"
	"github.com/mooring-dev/mooring/deploy"
)

const (
	mebibyte = 1 << 20
	// quotaPeriodMicroseconds is the kubelet's.
	quotaPeriodMicroseconds = 100_000
)

// shippedNodes is the size that the manifest is for. A larger cluster gets the limits of the sizing table's last row, so
// that a miss of the goal is a figure instead of an OOM kill.
const shippedNodes = 1000

var largeLimits = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("4"), corev1.ResourceMemory: resource.MustParse("4Gi")}

// shippedResources reads the controller's requests and limits from its manifest.
func shippedResources() (corev1.ResourceRequirements, error) {
	manifest, err := fs.ReadFile(deploy.Manifests(), "base/controller/deployment.yaml")
	if err != nil {
		return corev1.ResourceRequirements{}, err
	}

	var deployment appsv1.Deployment
	err = yaml.Unmarshal(manifest, &deployment)
	if err != nil {
		return corev1.ResourceRequirements{}, fmt.Errorf("read the controller's manifest: %w", err)
	}
	return deployment.Spec.Template.Spec.Containers[0].Resources, nil
}

// A container is the directory of a controller's cgroup.
type container string

// A control is a file of a cgroup and its value.
type control struct{ file, value string }

// create gives the cgroup a high weight, because the API server and the agents would run on other machines.
func (c container) create(limits corev1.ResourceList) error {
	err := kerneltest.CreateCgroup(string(c))
	if err != nil {
		return err
	}

	memory := strconv.FormatInt(limits.Memory().Value(), 10)
	return errors.Join(
		c.set(control{"memory.limit_in_bytes", memory}, control{"memory.max", memory}),
		c.set(control{"cpu.shares", "10240"}, control{"cpu.weight", "1000"}),
		c.limitCPU(limits.Cpu()),
	)
}

func (c container) limitCPU(cores *resource.Quantity) error {
	quota := strconv.FormatInt(cores.MilliValue()*quotaPeriodMicroseconds/1000, 10)
	return c.set(control{"cpu.cfs_quota_us", quota}, control{"cpu.max", quota})
}

func (c container) set(v1, v2 control) error {
	chosen := v2
	if kerneltest.CgroupV1() {
		chosen = v1
	}
	return os.WriteFile(kerneltest.CgroupFile(string(c), chosen.file), []byte(chosen.value), 0)
}

// read returns the number in a file, or the one after a key.
func (c container) read(file, key string) (float64, error) {
	text, err := os.ReadFile(kerneltest.CgroupFile(string(c), file))
	if err != nil {
		return 0, err
	}
	if key != "" {
		return sum(string(text), key), nil
	}
	return strconv.ParseFloat(strings.TrimSpace(string(text)), 64)
}

func (c container) cpuTime() (time.Duration, error) {
	if kerneltest.CgroupV1() {
		nanoseconds, err := c.read("cpuacct.usage", "")
		return time.Duration(nanoseconds), err
	}

	microseconds, err := c.read("cpu.stat", "usage_usec")
	return time.Duration(microseconds) * time.Microsecond, err
}

func (c container) peakBytes() (float64, error) {
	if kerneltest.CgroupV1() {
		return c.read("memory.max_usage_in_bytes", "")
	}
	return c.read("memory.peak", "")
}
