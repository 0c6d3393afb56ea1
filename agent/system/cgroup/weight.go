package cgroup

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/change"
)

// planWeight returns the writes that scale a container's CPU weight with its CPU limit. It also scales
// the pod's weight if the pod has the same limit. The limit is only a maximum: on a busy node, the
// weight determines how much CPU the instance gets.
func (g *Group) planWeight(from, to int64) ([]change.FileChange, error) {
	at, err := g.changeable("cpu")
	if err != nil || from == 0 || to == 0 {
		return nil, err
	}

	scope, over, err := g.enclosing("cpu", at)
	if err != nil {
		return nil, err
	}

	all := append([]location{at}, scope...)
	if has, err := g.fs.cpuOf(over[0].dir); err != nil {
		return nil, err
	} else if has == from && over[0].path != "/" {
		all = append(all, over[0])
	}

	var changes []change.FileChange
	for _, p := range all {
		weight, err := g.fs.weightFormula(p, from)
		if err != nil {
			return nil, err
		}
		if weight != nil {
			changes = append(changes, p.file(g.fs.weightFile(), strconv.FormatInt(weight(sharesOf(to)), 10)))
		}
	}
	return changes, nil
}

// PlanRequestWeights returns the writes that return weights which have tracked the CPU limit to those of a request, in
// millicores. shares is the request in the unit of a container runtime.
func (g *Group) PlanRequestWeights(limit, request int64) (plan []change.FileChange, shares int64, err error) {
	if limit == request {
		return nil, 0, nil
	}
	plan, err = g.planWeight(limit, request)
	unchanged := func(c change.FileChange) bool {
		has, _ := readInt(c.Path) // a write reports the error
		// One formula's weight for the request can equal the other's for the limit.
		return g.fs.formulaOf(has, request) != nil
	}
	return slices.DeleteFunc(plan, unchanged), sharesOf(request), gone(err)
}

// PlanPodWeight returns the write, if any, that raises a pod's CPU weight to what the kubelet sets for a request.
func (g *Group) PlanPodWeight(millicores int64) ([]change.FileChange, error) {
	at, err := g.changeable("cpu")
	if err != nil {
		return nil, err
	}

	want := sharesOf(millicores)
	if g.fs.version == 2 {
		want = linearWeight(want)
	}
	if has, err := readInt(filepath.Join(at.dir, g.fs.weightFile())); err != nil || has >= want {
		return nil, err
	}
	return []change.FileChange{at.file(g.fs.weightFile(), strconv.FormatInt(want, 10))}, nil
}

func linearWeight(shares int64) int64 { return 1 + (shares-2)*9999/262142 }

func (f *FS) weightFile() string {
	if f.version == 1 {
		return "cpu.shares"
	}
	return "cpu.weight"
}

// sharesOf converts a CPU request to shares as the kubelet does (MilliCPUToShares in
// pkg/kubelet/cm/helpers_linux.go).
func sharesOf(millicores int64) int64 { return min(max(millicores*1024/1000, 2), 262144) }

// weightFormula returns the shares-to-weight formula that produces the cgroup's current weight from a request
// of millicores, or nil if none does. Runtimes use either a linear formula or, since 2025, one that maps
// the cgroup v1 default to the v2 default.
func (f *FS) weightFormula(at location, millicores int64) (func(shares int64) int64, error) {
	// Burstable and BestEffort pods have requests below their limits, or no requests.
	if !Guaranteed(at.path) {
		return nil, nil
	}
	has, err := readInt(filepath.Join(at.dir, f.weightFile()))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return f.formulaOf(has, millicores), nil
}

// ResizedWeight returns the weight that a resize between two CPU limits gives the cgroup at path, if it had weight.
func (f *FS) ResizedWeight(path string, weight, from, to int64) int64 {
	if formula := f.formulaOf(weight, from); formula != nil && Guaranteed(path) && from > 0 && to > 0 {
		return formula(sharesOf(to))
	}
	return weight
}

// Guaranteed reports whether a cgroup is outside those of the Burstable and BestEffort pods.
func Guaranteed(path string) bool {
	return !strings.Contains(path, "burstable") && !strings.Contains(path, "besteffort")
}

func (f *FS) formulaOf(has, millicores int64) func(shares int64) int64 {
	formulas := []func(int64) int64{
		linearWeight,
		func(shares int64) int64 {
			l := math.Log2(float64(shares))
			return min(max(int64(math.Ceil(math.Pow(10, (l*l+125*l)/612-7.0/34))), 1), 10000)
		},
	}
	if f.version == 1 {
		formulas = []func(int64) int64{func(shares int64) int64 { return shares }}
	}

	for _, formula := range formulas {
		if formula(sharesOf(millicores)) == has {
			return formula
		}
	}
	return nil
}
