package query

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/forecast"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/agent/api/verdict"
)

// Capacity answers a query of type Capacity. Each list starts with what fills first.
type Capacity struct {
	Time time.Time `json:"time"`
	// Pools, Nodes and NUMANodes are set only for all namespaces, because any tenant can run on a node.
	Pools     []PlaceCapacity    `json:"pools,omitempty"`
	Nodes     []PlaceCapacity    `json:"nodes,omitempty"`
	NUMANodes []PlaceCapacity    `json:"numaNodes,omitempty"`
	Instances []InstanceCapacity `json:"instances"`
	Volumes   []VolumeCapacity   `json:"volumes"`
	// Omitted counts the instances and volumes at the end of their lists that the reply has no room for.
	Omitted int `json:"omitted,omitempty"`
	// Colliding pairs share a node. Complementary ones could.
	Colliding     []PeakPair `json:"colliding,omitempty"`
	Complementary []PeakPair `json:"complementary,omitempty"`
	// Histories belong to the first instances and volumes that fill.
	Histories []UsageHistory `json:"histories,omitempty"`
	// Silent has the error of each node whose agent does not respond.
	Silent map[string]string `json:"silent,omitempty"`
	// Unmeasured lists the members of shards that no agent reports, as "namespace/pod".
	Unmeasured []string `json:"unmeasured,omitempty"`

	// Conclude sets the verdict and its basis.
	Verdict CapacityVerdict `json:"verdict,omitempty"`
	verdict.Basis
}

// Resource is something that can fill.
type Resource string

// CPU is in millicores, and the others are in bytes.
const (
	ResourceCPU     Resource = "CPU"
	ResourceMemory  Resource = "memory"
	ResourceStorage Resource = "storage"
)

// Format formats an amount of the resource. It returns "" for 0.
func (r Resource) Format(amount int64) string {
	if amount == 0 {
		return ""
	}

	if r == ResourceCPU {
		return units.Number(float64(amount) / 1000)
	}

	return units.Bytes(amount)
}

// Usage is the allocation and the use of one resource. An amount of 0 is not set or not known.
type Usage struct {
	// Capacity is what can fill: what a node can allocate, an instance's limit, or the space of a file system.
	Capacity int64 `json:"capacity,omitempty"`
	// Requested and Limited cover all pods. Those of storage are the claims, and the capacity.
	Requested int64 `json:"requested,omitempty"`
	Limited   int64 `json:"limited,omitempty"`
	// Peak covers only databases. Others is the part of Requested that belongs to other pods.
	Peak    int64   `json:"peak,omitempty"`
	Others  int64   `json:"others,omitempty"`
	Outlook Outlook `json:"outlook"`
}

// Share returns the part of the capacity that is taken at the peak.
func (u Usage) Share() float64 {
	if u.Capacity == 0 {
		return 0
	}

	return float64(u.Peak+u.Others) / float64(u.Capacity)
}

// Describe formats an amount with its share of the capacity, such as "12Gi (75%)".
func (u Usage) Describe(resource Resource, amount int64) string {
	if amount == 0 || u.Capacity == 0 {
		return resource.Format(amount)
	}

	return fmt.Sprintf("%s (%.0f%%)", resource.Format(amount), 100*float64(amount)/float64(u.Capacity))
}

// CompareUrgency orders what fills first, and then what is fullest, before the rest.
func (u Usage) CompareUrgency(other Usage) int {
	return cmp.Or(
		cmp.Compare(slices.Index(urgency, u.Outlook.State), slices.Index(urgency, other.Outlook.State)),
		u.Outlook.Expected.Compare(other.Outlook.Expected),
		cmp.Compare(other.Share(), u.Share()),
	)
}

// OutlookState says whether a resource will fill.
type OutlookState string

// The states of an outlook.
const (
	// OutlookFull has less than 5% left at the peak.
	OutlookFull OutlookState = "Full"
	// OutlookFills has dates.
	OutlookFills   OutlookState = "Fills"
	OutlookUnknown OutlookState = "Unknown"
	// OutlookOverAYear grows, but lasts that long.
	OutlookOverAYear OutlookState = "OverAYear"
	OutlookNoTrend   OutlookState = "NoTrend"
	// OutlookNoPolicy is an instance whose days are not stored.
	OutlookNoPolicy OutlookState = "NoPolicy"
	// OutlookNoLimit has no capacity that it could fill.
	OutlookNoLimit OutlookState = "NoLimit"
)

var urgency = []OutlookState{
	OutlookFull, OutlookFills, OutlookUnknown, OutlookOverAYear, OutlookNoTrend, OutlookNoPolicy, OutlookNoLimit,
}

// Outlook says when a resource will be full.
type Outlook struct {
	State OutlookState `json:"state"`
	forecast.Dates
	// PerDay is the growth.
	PerDay int64 `json:"perDay,omitempty"`
	// Hours is how much data the outlook is based on.
	Hours int `json:"hours,omitempty"`
}

// String returns the range of dates in UTC, or the reason why there is none.
func (o Outlook) String() string {
	switch o.State {
	case OutlookFull:
		return "now"
	case OutlookFills:
		return o.dateRange()
	case OutlookOverAYear:
		return "in over a year"
	case OutlookNoTrend:
		return "no trend"
	case OutlookNoPolicy:
		return "no policy"
	case OutlookNoLimit:
		return "no limit"
	}

	return "unknown"
}

func (o Outlook) dateRange() string {
	earliest := o.Earliest.UTC().Format(time.DateOnly)
	latest := o.Latest.UTC().Format(time.DateOnly)

	switch {
	case o.Latest.IsZero():
		return earliest + " or later"
	case earliest == latest:
		return earliest
	}

	return earliest + " to " + latest
}

// Basis describes the data behind an outlook.
func (o Outlook) Basis() string {
	if o.Hours < 48 {
		return units.Counted(o.Hours, "hour")
	}

	return units.Counted(o.Hours/24, "day")
}

// PlaceCapacity is a pool, a node or a NUMA node.
type PlaceCapacity struct {
	// Name is "NODE/NUMBER" for a NUMA node. It is empty for the pool of the nodes that are in no NodePool.
	Name string `json:"name"`
	// Pool is set for a node.
	Pool   string `json:"pool,omitempty"`
	CPU    Usage  `json:"cpu"`
	Memory Usage  `json:"memory"`
	// Storage sums the databases' file systems. Its outlook is that of the first to fill.
	Storage Usage `json:"storage,omitzero"`
}

// Title returns the name for display.
func (p PlaceCapacity) Title() string {
	return cmp.Or(p.Name, "(no pool)")
}

// InstanceCapacity is one database server.
type InstanceCapacity struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	Node      string `json:"node"`
	// Load is the measured type of load, or "" if it is unknown; see agentpb.UsageProfile.
	Load   string `json:"load,omitempty"`
	CPU    Usage  `json:"cpu"`
	Memory Usage  `json:"memory"`
	// MissingHours is how many more hours of data a recommendation needs.
	MissingHours int `json:"missingHours,omitempty"`
	// The recommended limits. Each is 0 if the current one is right.
	AdvisedMillicores  int64 `json:"advisedMillicores,omitempty"`
	AdvisedMemoryBytes int64 `json:"advisedMemoryBytes,omitempty"`
	// Partner is the ID of the instance on the same node whose busy hours overlap least with this one's. PartnerShare
	// is the part of their summed CPU peaks that they save by sharing CPUs.
	Partner      string  `json:"partner,omitempty"`
	PartnerShare float64 `json:"partnerShare,omitempty"`
}

// Name returns "namespace/pod".
func (in InstanceCapacity) Name() string {
	return in.Namespace + "/" + in.Pod
}

// Advised reports whether another limit is recommended.
func (in InstanceCapacity) Advised() bool {
	return in.AdvisedMillicores > 0 || in.AdvisedMemoryBytes > 0
}

// Savings returns what the recommended limits free. It is negative for a limit that should be higher.
func (in InstanceCapacity) Savings() (millicores, bytes int64) {
	if in.AdvisedMillicores > 0 {
		millicores = in.CPU.Limited - in.AdvisedMillicores
	}

	if in.AdvisedMemoryBytes > 0 {
		bytes = in.Memory.Limited - in.AdvisedMemoryBytes
	}

	return millicores, bytes
}

// VolumeCapacity is one file system.
type VolumeCapacity struct {
	Node string `json:"node"`
	// Directories names its users, as "namespace/pod:directory".
	Directories []string `json:"directories"`
	// Claim is the PersistentVolumeClaim of the first.
	Claim   string `json:"claim,omitempty"`
	Storage Usage  `json:"storage"`
}

// Name returns the first directory, and the number of the others.
func (v VolumeCapacity) Name() string {
	if len(v.Directories) > 1 {
		return fmt.Sprintf("%s (+%d)", v.Directories[0], len(v.Directories)-1)
	}

	return strings.Join(v.Directories, "")
}

// PeakPair compares the weekly CPU usage of two databases' instances.
type PeakPair struct {
	Peaks [2]WeeklyPeak `json:"peaks"`
	// CombinedMillicores is the peak of their sum.
	CombinedMillicores int64 `json:"combinedMillicores"`
}

// String compares the combined peak with the sum of the peaks.
func (p PeakPair) String() string {
	return ResourceCPU.Format(p.CombinedMillicores) + " of " + ResourceCPU.Format(p.Peaks[0].Millicores+p.Peaks[1].Millicores) + " CPUs"
}

// WeeklyPeak is the busiest hour of an instance.
type WeeklyPeak struct {
	// Instance is "namespace/pod".
	Instance   string `json:"instance"`
	Node       string `json:"node"`
	Load       string `json:"load,omitempty"`
	Millicores int64  `json:"millicores"`
	// Hour counts from Monday 00:00 UTC.
	Hour int `json:"hour"`
}

// String describes the peak, such as "3.2 CPUs on Mon 14:00, read-heavy".
func (p WeeklyPeak) String() string {
	weekday := time.Weekday((p.Hour/24 + 1) % 7).String()
	cores := ResourceCPU.Format(p.Millicores)

	return fmt.Sprintf("%s CPUs on %.3s %02d:00, %s", cores, weekday, p.Hour%24, cmp.Or(p.Load, "unknown load"))
}

// UsageHistory has the daily peaks behind an outlook.
type UsageHistory struct {
	Exhaustion
	// Start is the first day. Values has one peak a day from then, or 0 without data.
	Start  time.Time `json:"start"`
	Values []int64   `json:"values"`
}

// Exhaustion is one resource of a pool, node, NUMA node, instance or volume.
type Exhaustion struct {
	Kind     string   `json:"kind"`
	Name     string   `json:"name"`
	Resource Resource `json:"resource"`
	Usage    Usage    `json:"usage"`
}

// ByUrgency returns all resources, starting with the one that fills first.
func (c *Capacity) ByUrgency() []Exhaustion {
	var all []Exhaustion

	add := func(kind, name string, resource Resource, usage Usage) {
		all = append(all, Exhaustion{
			Kind:     kind,
			Name:     name,
			Resource: resource,
			Usage:    usage,
		})
	}

	addPlaces := func(kind string, places []PlaceCapacity) {
		for _, place := range places {
			add(kind, place.Title(), ResourceCPU, place.CPU)
			add(kind, place.Title(), ResourceMemory, place.Memory)
		}
	}

	addPlaces("pool", c.Pools)
	addPlaces("node", c.Nodes)
	addPlaces("NUMA node", c.NUMANodes)

	for _, in := range c.Instances {
		add("instance", in.Name(), ResourceCPU, in.CPU)
		add("instance", in.Name(), ResourceMemory, in.Memory)
	}

	for _, volume := range c.Volumes {
		add("volume", volume.Name(), ResourceStorage, volume.Storage)
	}

	slices.SortStableFunc(all, func(a, b Exhaustion) int { return a.Usage.CompareUrgency(b.Usage) })

	return all
}

// Filling returns the resources that are full or have a date, in that order.
func (c *Capacity) Filling() []Exhaustion {
	return slices.DeleteFunc(c.ByUrgency(), func(e Exhaustion) bool {
		return e.Usage.Outlook.State != OutlookFull && e.Usage.Outlook.State != OutlookFills
	})
}

// Advice returns the instances with a recommendation or a partner, starting with the largest savings. CPU and memory
// each count as a share of all limits that should change.
func (c *Capacity) Advice() []InstanceCapacity {
	var advised []InstanceCapacity
	var allMillicores, allBytes int64

	for _, in := range c.Instances {
		if in.Advised() || in.Partner != "" {
			advised = append(advised, in)
		}

		if in.AdvisedMillicores > 0 {
			allMillicores += in.CPU.Limited
		}

		if in.AdvisedMemoryBytes > 0 {
			allBytes += in.Memory.Limited
		}
	}

	share := func(in InstanceCapacity) float64 {
		millicores, bytes := in.Savings()

		return float64(millicores)/float64(max(1, allMillicores)) + float64(bytes)/float64(max(1, allBytes))
	}

	slices.SortFunc(advised, func(a, b InstanceCapacity) int {
		return cmp.Or(cmp.Compare(share(b), share(a)), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Pod, b.Pod))
	})

	return advised
}

// Young returns the instances that have too little data for a recommendation.
func (c *Capacity) Young() []InstanceCapacity {
	return slices.DeleteFunc(slices.Clone(c.Instances), func(in InstanceCapacity) bool { return in.MissingHours == 0 })
}

// Unknown counts the resources without a forecast.
func (c *Capacity) Unknown() int {
	count := 0

	for _, e := range c.ByUrgency() {
		if e.Usage.Outlook.State == OutlookUnknown {
			count++
		}
	}

	return count
}

// Gaps describes what the reply lacks.
func (c *Capacity) Gaps() []string {
	unknown := c.Unknown()
	if unknown == 0 {
		return c.UsageGaps()
	}

	forecasts := fmt.Sprintf("No forecast for %s. A trend needs 7 days of data.", units.Counted(unknown, "resource"))

	return append([]string{forecasts}, c.UsageGaps()...)
}

// UsageGaps describes what the peaks and the advice lack.
func (c *Capacity) UsageGaps() []string {
	var gaps []string

	young := c.Young()
	if len(young) > 0 {
		first := slices.MinFunc(young, func(a, b InstanceCapacity) int { return a.MissingHours - b.MissingHours })
		gaps = append(gaps,
			fmt.Sprintf("Less than a week of data for %d of %s, so their peaks can be higher. The next advice is due in %s.",
				len(young), units.Counted(len(c.Instances), "instance"), units.Counted(first.MissingHours, "hour")))
	}

	if len(c.Unmeasured) > 0 {
		gaps = append(gaps, fmt.Sprintf("No data for %s: %s.", units.Counted(len(c.Unmeasured), "pod"), someOf(c.Unmeasured)))
	}

	if len(c.Silent) > 0 {
		nodes := slices.Sorted(maps.Keys(c.Silent))
		gaps = append(gaps, fmt.Sprintf("No data from %s with an agent that is outdated or not responding: %s.",
			units.Counted(len(nodes), "node"), someOf(nodes)))
	}

	if c.Omitted > 0 {
		gaps = append(gaps, fmt.Sprintf("The %d least urgent instances and volumes are omitted. Select a pool or a namespace.", c.Omitted))
	}

	return gaps
}
