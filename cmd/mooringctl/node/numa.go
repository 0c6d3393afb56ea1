package node

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/units"
	"github.com/mooring-dev/mooring/cmd/mooringctl/screen"
	"github.com/mooring-dev/mooring/numa"
)

// numaNodeView describes one NUMA node and its instances.
type numaNodeView struct {
	ID   int32  `json:"id"`
	CPUs string `json:"cpus"`
	// Cores is the number of physical cores. Caches has the CPU list of each last-level cache.
	Cores      int32    `json:"cores"`
	Caches     []string `json:"caches"`
	Interfaces []string `json:"interfaces"`
	// Reserved lists the CPUs that the kubelet reserves for the system.
	Reserved string `json:"reserved"`
	// CPUMillicores is the node's capacity. SetAsideMillicores is the part allocated to pinned
	// instances.
	CPUMillicores      int64 `json:"cpuMillicores"`
	SetAsideMillicores int64 `json:"setAsideMillicores"`
	TotalBytes         int64 `json:"totalBytes"`
	FreeBytes          int64 `json:"freeBytes"`
	// InstanceBytes is the memory of all instances on this NUMA node, including those that run on other
	// nodes.
	InstanceBytes int64 `json:"instanceBytes"`
	// RoomMillicores and RoomBytes are the capacity available to a new instance. The Stranded fields are
	// the part of it that instances of typical sizes cannot use.
	RoomMillicores     int64              `json:"roomMillicores"`
	RoomBytes          int64              `json:"roomBytes"`
	StrandedMillicores int64              `json:"strandedMillicores"`
	StrandedBytes      int64              `json:"strandedBytes"`
	Instances          []numaInstanceView `json:"instances"`
}

// numaInstanceView describes the resources of one instance on one NUMA node.
type numaInstanceView struct {
	ID            string `json:"id"`
	Name          string `json:"name"`
	Role          string `json:"role"`
	CPUMillicores int64  `json:"cpuMillicores"`
	Bytes         int64  `json:"bytes"`
	// Confined lists the NUMA nodes that the instance is pinned to, or is "any".
	Confined string `json:"confined"`
	// OwnCPUs lists the instance's dedicated CPUs, which no other pinned instance uses.
	OwnCPUs string `json:"ownCpus"`
	// Disk is the instance's data disk. DiskNodes lists the NUMA nodes that the disk is attached to, or
	// is empty if they are unknown.
	Disk      string `json:"disk"`
	DiskNodes string `json:"diskNodes"`
}

func (c *client) numaCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "numa [INSTANCE]",
		Short: "Show the CPUs, memory and instances of each NUMA node",
		Long: "numa shows, for each NUMA node of this machine, the CPU allocated to pinned instances, the memory\n" +
			"usage and the capacity available to new instances. It lists each instance that is pinned to the node\n" +
			"or has memory there, with the disk that stores its data.\n\n" +
			"Stranded capacity is free, but no instance of a typical size (2 to 16 CPUs with 4Gi each) can use\n" +
			"it. Pods are never pinned to CPUs that the kubelet's static CPU manager reserves for the system.\n" +
			"`mooringctl plan` recommends moves between NUMA nodes.\n\n" +
			"With an INSTANCE, numa shows how the memory mapped by its processes is distributed across NUMA\n" +
			"nodes. This excludes page cache, which all other memory metrics include on cgroup v1. The agent\n" +
			"scans page tables in small batches that do not block the server, and samples large ones. The scan\n" +
			"uses CPU time, so do not run it continuously.",
		Example: "  mooringctl numa\n  mooringctl numa orders-db",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.callWithTimeout(cmd.Context(), func(ctx context.Context, a agentpb.AgentClient) error {
				if len(args) > 0 {
					return c.printMemoryDistribution(ctx, a, args[0])
				}

				s, err := a.Status(ctx, &agentpb.StatusRequest{})
				if err != nil {
					return err
				}

				nodes, err := viewNodes(s)
				if err != nil {
					return err
				}
				if c.format != "json" {
					return c.printNodes(nodes)
				}
				return c.json(map[string]any{"nodes": nodes})
			})
		},
	}
}

// printMemoryDistribution prints the distribution of an instance's memory across NUMA nodes.
func (c *client) printMemoryDistribution(ctx context.Context, a agentpb.AgentClient, instance string) error {
	r, err := a.Where(ctx, &agentpb.WhereRequest{Instance: instance})
	if err != nil {
		return err
	}
	if c.format == "json" {
		return c.json(r)
	}

	t := screen.Table(c.out, "NUMA NODE", "SHARE OF MEMORY")
	for _, node := range slices.Sorted(maps.Keys(r.GetShares())) {
		screen.CleanRow(t, node, fmt.Sprintf("%.1f%%", 100*r.GetShares()[node]))
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	if r.LocalShare != nil {
		fmt.Fprintf(c.out, "%.1f%% is on the NUMA nodes that %s is pinned to.\n", 100*r.GetLocalShare(), r.GetName())
	}
	return nil
}

func viewNodes(s *agentpb.StatusReply) ([]numaNodeView, error) {
	if len(s.GetNodes()) == 0 {
		why := "it reports no NUMA node"
		for _, c := range s.GetCollectors() {
			if c.GetName() == "topology" && c.GetError() != "" {
				why = c.GetError()
			}
		}
		return nil, fmt.Errorf("the agent cannot read the NUMA topology: %s; check that its --sys-root is the host's /sys", why)
	}

	nodes := []numaNodeView{}
	for _, n := range s.GetNodes() {
		cpus, err := numa.ParseCPUSet(n.GetCpus())
		if err != nil {
			return nil, fmt.Errorf("read CPUs of NUMA node %d: %w", n.GetId(), err)
		}

		v := numaNodeView{
			ID: n.GetId(), CPUs: n.GetCpus(), CPUMillicores: int64(cpus.Len()) * 1000,
			Cores: n.GetCores(), Caches: n.GetCaches(), Interfaces: n.GetInterfaces(), Reserved: n.GetReserved(),
			TotalBytes: n.GetTotalBytes(), FreeBytes: n.GetFreeBytes(), Instances: []numaInstanceView{},
			RoomMillicores: n.GetRoomMillicores(), RoomBytes: n.GetRoomBytes(),
		}
		v.StrandedMillicores, v.StrandedBytes = numa.Stranded(v.RoomMillicores, v.RoomBytes)
		for _, i := range s.GetInstances() {
			on := pinnedNodes(i)
			here := on.Contains(int(n.GetId()))
			r := i.GetResources()
			bytes := r.GetNodeBytes()[n.GetId()]
			if i.GetShared() != "" || !here && bytes == 0 {
				continue
			}
			if here {
				v.SetAsideMillicores += r.GetCpuMillicores() / int64(on.Len())
			}

			v.InstanceBytes += bytes
			v.Instances = append(v.Instances, numaInstanceView{
				ID:            i.GetId(),
				Name:          i.GetName(),
				Role:          i.GetRole(),
				CPUMillicores: r.GetCpuMillicores(),
				Bytes:         bytes,
				Confined:      numaNode(i),
				OwnCPUs:       i.GetOwnCpus(),
				Disk:          i.GetDisk(),
				DiskNodes:     i.GetDiskNodes(),
			})
		}
		nodes = append(nodes, v)
	}
	return nodes, nil
}

func (c *client) printNodes(nodes []numaNodeView) error {
	for _, n := range nodes {
		others := max(0, n.TotalBytes-n.FreeBytes-n.InstanceBytes)
		fmt.Fprintf(c.out, "NUMA node %d, CPUs %s%s\n", n.ID, n.CPUs, n.topologyText())
		fmt.Fprintf(c.out, "  CPU     [%s] %s of %s CPUs allocated\n", bar(n.CPUMillicores, n.SetAsideMillicores, 0),
			units.Cores(n.SetAsideMillicores), units.Cores(n.CPUMillicores))
		fmt.Fprintf(c.out, "  memory  [%s] %s instances (#), %s other processes and cache (+), %s free of %s\n",
			bar(n.TotalBytes, n.InstanceBytes, others), units.Size(n.InstanceBytes), units.Size(others), units.Size(n.FreeBytes),
			units.Size(n.TotalBytes))
		if n.Cores > 0 { // 0 for a node without CPUs
			fmt.Fprintf(c.out, "  spare   %s CPUs and %s for new instances, of which %s CPUs and %s are stranded\n",
				units.Cores(n.RoomMillicores), units.Size(n.RoomBytes), units.Cores(n.StrandedMillicores), units.Size(n.StrandedBytes))
		}

		if len(n.Instances) > 0 {
			t := screen.Table(c.out, "  INSTANCE", "ID", "ROLE", "CPU", "MEMORY HERE", "PINNED TO", "DISK")
			for _, i := range n.Instances {
				screen.CleanRow(t, "  "+i.Name, i.ID, i.Role, cpu(i.CPUMillicores), units.Size(i.Bytes), i.place(), i.disk())
			}
			if err := t.Flush(); err != nil {
				return fmt.Errorf("print: %w", err)
			}
		}
		fmt.Fprintln(c.out)
	}
	return nil
}

// topologyText formats the node's cores, caches, reserved CPUs and network interfaces.
func (n *numaNodeView) topologyText() string {
	if n.Cores == 0 {
		return ""
	}

	text := fmt.Sprintf(": %d cores", n.Cores)
	if len(n.Caches) > 1 {
		text += fmt.Sprintf(", last-level caches on CPUs %s", strings.Join(n.Caches, " and "))
	}
	if n.Reserved != "" {
		text += fmt.Sprintf(", CPUs %s reserved for the system", n.Reserved)
	}
	if len(n.Interfaces) > 0 {
		text += ", network " + strings.Join(n.Interfaces, " ")
	}
	return text
}

func (i *numaInstanceView) place() string {
	if i.OwnCPUs == "" {
		return i.Confined
	}
	return i.Confined + ", dedicated CPUs " + i.OwnCPUs
}

func (i *numaInstanceView) disk() string {
	switch {
	case i.Disk == "":
		return ""
	case i.DiskNodes == "":
		return i.Disk + ", node unknown"
	}
	return i.Disk + ", node " + i.DiskNodes
}

// bar draws two parts of a total in 40 columns. A nonzero part gets at least one column.
func bar(whole, first, second int64) string {
	const columns = 40
	var b strings.Builder
	for _, part := range []struct {
		mark string
		size int64
	}{{"#", first}, {"+", second}} {
		if part.size > 0 && whole > 0 {
			n := max(1, int(float64(part.size)/float64(whole)*columns+0.5))
			b.WriteString(strings.Repeat(part.mark, min(n, columns-b.Len())))
		}
	}
	return b.String() + strings.Repeat(".", columns-b.Len())
}
