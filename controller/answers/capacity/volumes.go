package capacity

import (
	"fmt"

	"github.com/mooring-dev/mooring/controller/api/query"
	"github.com/mooring-dev/mooring/controller/cluster/trends"
)

const (
	// peakPeriod is that of the profiles, from which the peaks of CPU and memory come.
	peakPeriod = 7 * day
	// shortHorizon is how far a forecast from the last hours is trusted, as in the inspection.
	shortHorizon = 14 * day
)

// volume is a file system.
type volume struct {
	row query.VolumeCapacity
	// trend is empty if several shards use the file system.
	trend trends.Series
}

// newVolume returns nil unless the user may see one of the instances that use a file system.
func (o *overview) newVolume(node string, fileSystem trends.FileSystem) *volume {
	v := &volume{}
	v.row.Node = node

	usage := query.Usage{
		Capacity: fileSystem.Capacity(),
		Peak:     rounded(fileSystem.PeakSince(o.now.Add(-peakPeriod))),
	}

	for _, d := range fileSystem.Directories {
		in := d.Instance
		if !o.visible(in.GetNamespace()) {
			continue
		}

		claim, requested := o.claimOf(d)
		usage.Requested += requested

		if len(v.row.Directories) == 0 {
			v.row.Claim = claim
		}

		v.row.Directories = append(v.row.Directories, fmt.Sprintf("%s/%s:%s", in.GetNamespace(), in.GetPod(), d.Volume.GetDirectory()))

		if len(fileSystem.Directories) == 1 {
			v.trend = o.trends.Of(in).Volumes[d.Volume.GetDirectory()]
		}
	}

	if len(v.row.Directories) == 0 {
		return nil
	}

	// A file system that has been cleaned up is not full, so only its current usage decides that.
	current := usage
	current.Peak = fileSystem.Used()

	outlook := o.trends.Forecast(fileSystem, o.now)
	dated := !outlook.Expected.IsZero() && (outlook.Observed >= day || outlook.Expected.Sub(o.now) < shortHorizon)
	if !outlook.Complete && !dated {
		outlook.Growth.Known = false
	}

	usage.Outlook = outlookOf(current, outlook.Growth, outlook.Dates, outlook.Observed)
	usage.Capacity = rounded(usage.Capacity)
	usage.Limited = usage.Capacity
	v.row.Storage = usage

	return v
}

// claimOf returns the PersistentVolumeClaim of a directory and its requested size, if it has one.
func (o *overview) claimOf(d trends.Directory) (name string, requested int64) {
	pod := o.cluster.Pod(d.Instance.GetNamespace(), d.Instance.GetPod())
	if pod == nil {
		return "", 0
	}

	name = pod.MountOf(d.Instance.GetContainer(), d.Volume.GetPath()).Claim
	claim := o.cluster.Storage.Claim(pod.Namespace, name)
	if claim == nil {
		return name, 0
	}

	return name, claim.Spec.Resources.Requests.Storage().Value()
}
