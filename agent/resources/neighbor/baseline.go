package neighbor

import "github.com/mooring-dev/mooring/agent/api/state"

// Baseline is what was normal for one resource of a database before its current findings. The next agent cannot measure
// that while the neighbor is active. Times are in seconds, and 0 is unknown.
type Baseline struct {
	Latency   float64 `json:"latency,omitempty"`
	CallRate  float64 `json:"callRate,omitempty"`
	Device    string  `json:"device,omitempty"`
	DiskRead  float64 `json:"diskRead,omitempty"`
	DiskWrite float64 `json:"diskWrite,omitempty"`
	Memory    Memory  `json:"memory,omitzero"`
}

// Baselines is indexed by Key.String.
type Baselines map[string]Baseline

func (k Key) String() string { return k.Pod + "/" + string(k.Resource) }

// Baselines returns the argument for the next agent's NewDetector. It changes only when findings start or end.
func (d *Detector) Baselines() Baselines {
	all := Baselines{}
	for key, v := range d.victims {
		if len(v.active) > 0 && key.Resource != state.SharedCPU {
			all[key.String()] = v.baseline
		}
	}
	return all
}

func (d *Detector) baselineOf(v *victim) Baseline {
	b := Baseline{Latency: v.latency.value, CallRate: v.callRate, Device: v.device, Memory: v.peak}
	if k := d.disks[v.device]; k != nil {
		b.DiskRead = k.usualRead.value
		b.DiskWrite = k.usualWrite.value
	}
	return b
}

// inherit applies the previous agent's baseline, once.
func (d *Detector) inherit(v *victim) {
	b, ok := d.inherited[v.String()]
	if !ok {
		return
	}

	delete(d.inherited, v.String())
	v.latency = learned(b.Latency)
	v.callRate = b.CallRate
	v.peak = b.Memory
	v.peaked = d.now
	if k := d.disks[b.Device]; k != nil {
		k.usualRead = learned(b.DiskRead)
		k.usualWrite = learned(b.DiskWrite)
	}
}

func learned(value float64) usual {
	if value <= 0 {
		return usual{}
	}
	return usual{value, learnSteps}
}
