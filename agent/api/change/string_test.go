package change

import (
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/units"
)

func TestDescribe(t *testing.T) {
	boot := time.Date(2026, 1, 2, 18, 26, 21, 0, time.FixedZone("CET", 3600))
	file := &FileChange{Path: "/sys/fs/cgroup/x/cpu.max", Old: "100000 100000", New: "200000 100000"}
	for _, tt := range []struct {
		c    Change
		want string
	}{
		{Change{Class: File, File: file}, `write /sys/fs/cgroup/x/cpu.max: "100000 100000" -> "200000 100000"`},
		{
			Change{Class: File, File: &FileChange{Path: "/x/memory.max", Old: "max", New: "536870912"}},
			`write /x/memory.max: "max" -> "536870912" (512Mi)`,
		},
		{
			Change{Class: Machine, Machine: &MachineStop{Off: true, Deadline: time.Hour}},
			"sync file systems, then power off the node until 18:26:21Z; its real-time clock alarm powers it on",
		},
		{Change{Class: Freeze, File: &FileChange{Path: "/x/cgroup.freeze", Old: "0", New: "1"}}, `freeze /x/cgroup.freeze: "0" -> "1"`},
		{
			Change{
				Class: Stall,
				Stall: &StallRule{
					File:  FileChange{Path: "/x/cgroup.freeze", Old: "0", New: "1"},
					For:   50 * time.Millisecond,
					Every: time.Second,
				},
			},
			`write /x/cgroup.freeze: "1" for 50ms every 1s`,
		},
		{
			Change{Class: Stall, Stall: &StallRule{File: FileChange{Path: "/x"}, For: time.Second, Every: time.Second}},
			"invalid change: cannot pause processes for 1s every 1s",
		},
		{
			Change{
				Class: Net,
				Net: &NetRule{
					Link:     12,
					Name:     "veth1",
					Delay:    100 * time.Millisecond,
					Jitter:   10 * time.Millisecond,
					LossPPM:  15_000,
					Deadline: time.Hour,
				},
			},
			`delay ingress packets by 100ms (jitter 10ms) and drop 1.5% of ingress packets on veth1 until 18:26:21Z`,
		},
		{Change{Class: Net, Net: &NetRule{Link: 3}}, "leave packets unchanged on interface 3 until 17:26:21Z"},
		{
			Change{
				Class: Net,
				Net: &NetRule{
					Link:        3,
					LossPPM:     1_000_000,
					SparedPorts: []netip.AddrPort{netip.MustParseAddrPort("192.168.0.1:6443"), netip.MustParseAddrPort("[fd00::1]:6443")},
				},
			},
			"drop 100% of ingress packets on interface 3 until 17:26:21Z; excluded: the API server at 192.168.0.1:6443, [fd00::1]:6443",
		},
		{
			Change{
				Class: IO,
				IO:    &IORule{CgroupID: 42, Major: 8, Minor: 1, Read: true, Write: true, Errno: 5, PPM: 1_000_000, Deadline: time.Minute},
			},
			"fail 100% of reads and writes by cgroup 42 on device 8:1 with EIO until 17:27:21Z",
		},
		{
			Change{
				Class: IO,
				IO:    &IORule{CgroupID: 42, Major: 8, Minor: 1, Alter: true, Path: "/data/base", PPM: 5_000, Deadline: time.Minute},
			},
			`corrupt one byte in 0.5% of reads by cgroup 42 on device 8:1 in "/data/base" until 17:27:21Z`,
		},
		{
			Change{
				Class: IO,
				IO:    &IORule{CgroupID: 42, Major: 8, Minor: 1, Alter: true, Numbered: true, PPM: 5_000, Deadline: time.Minute},
			},
			"corrupt one byte in 0.5% of reads of table and index files by cgroup 42 on device 8:1 until 17:27:21Z",
		},
		{
			Change{Class: IO, IO: &IORule{Write: true, Errno: 9999, PPM: 1}},
			"fail 0.0001% of writes by cgroup 0 on device 0:0 with errno 9999 until 17:26:21Z",
		},
		{Change{Class: IO, IO: &IORule{Errno: 28}}, "fail 0% of no operations by cgroup 0 on device 0:0 with ENOSPC until 17:26:21Z"},
		{Change{Class: Signal, Signal: &SignalSent{PID: 42, Started: 4711, Signal: "KILL"}}, `send signal "KILL" to process 42`},
		{
			Change{Class: Process, Process: &ProcessStop{PID: 42, Started: 4711, Title: "postgres: walwriter"}},
			`suspend process 42 ("postgres: walwriter")`,
		},
		{
			Change{Class: Process, Process: &ProcessStop{PID: 1, Started: 4711}},
			"invalid change: cannot suspend process 1 (start tick 4711)",
		},
		{
			Change{
				Class: Load,
				Load: &LoadRule{
					Resource:   Processor,
					PID:        1,
					Life:       1,
					Groups:     []Group{{Path: "/c/cpu", ID: 1}, {Path: "/c/cpuset", ID: 2}},
					Millicores: 1250,
					Deadline:   time.Hour,
				},
			},
			`consume 1.25 CPUs in cgroup "/c/cpu", "/c/cpuset" until 18:26:21Z`,
		},
		{
			Change{
				Class: Load,
				Load: &LoadRule{
					Resource:  Memory,
					PID:       1,
					Life:      1,
					Groups:    []Group{{Path: "/pod", ID: 1}},
					PPM:       900_000,
					FreeBytes: 64 << 20,
					Before:    1 << 30,
				},
			},
			`allocate memory in cgroup "/pod" up to 90% of its limit, leaving at least 64Mi free (1Gi free now) until 17:26:21Z`,
		},
		{
			Change{Class: Load, Load: &LoadRule{Resource: Space, PID: 1, Life: 2, Major: 253, Minor: 1, FreeBytes: 4096}},
			"fill the file system on device 253:1, leaving 4Ki free until 17:26:21Z",
		},
		{
			Change{
				Class: Table,
				Table: &TableSwap{Major: 253, Minor: 1, Name: "vg-data", Read: 50 * time.Millisecond, Old: []string{"0 8 linear 7:0 0"}},
			},
			`delay reads on device 253:1 ("vg-data") by 50ms and writes by 0s`,
		},
		{Change{Class: Load, Load: &LoadRule{Resource: "moon"}}, `invalid change: unknown resource "moon"`},
		{Change{Class: Load, Load: &LoadRule{Resource: Memory, PID: 1, Life: 1}}, "invalid change: load on memory with 0 cgroups"},
		{Change{Class: Load, Load: &LoadRule{Resource: Space, PID: 1}}, "invalid change: load has invalid process IDs 1 and 0"},
		{
			Change{
				Class: Command,
				Command: &CommandRun{
					Name:     "cut",
					Start:    []string{"/x", "a b"},
					Revert:   []string{"/y"},
					Timeout:  time.Second,
					Instance: "db",
				},
			},
			`run "/x" "a b", then "/y" to revert it`,
		},
		{
			Change{Class: Command, Command: &CommandRun{Name: "cut", Start: []string{"/x"}}},
			`invalid change: command "cut" requires an absolute program path`,
		},
		{
			Change{Class: Service, Service: &ServiceStop{Unit: "db.service", Group: "/system.slice/db.service", Deadline: time.Hour}},
			`stop service "db.service" until 18:26:21Z`,
		},
		{
			Change{Class: Service, Service: &ServiceStop{Unit: "db.scope", Group: "/a"}},
			`invalid change: "db.scope" in cgroup "/a" is not a systemd service`,
		},
		{Change{}, `invalid change: unknown class ""`},
	} {
		t.Run(tt.want, func(t *testing.T) { require.Equal(t, tt.want, tt.c.Describe(boot)) })
	}
}

func TestStringOmitsTheDeadline(t *testing.T) {
	c := Change{Class: Net, Net: &NetRule{Link: 12, Name: "veth1", Delay: time.Second, Ports: []uint16{5432}, Deadline: time.Hour}}
	require.Equal(t, "delay ingress packets by 1s on veth1; ports: 5432", c.String())
}

func TestFormatBytes(t *testing.T) {
	for n, want := range map[int64]string{
		0:          "0 bytes",
		1023:       "1023 bytes",
		4096:       "4Ki",
		512 << 20:  "512Mi",
		1536 << 20: "1.5Gi",
		1_000_000:  "976.56Ki",
		2 << 40:    "2Ti",
	} {
		require.Equal(t, want, units.RoundedBytes(n, 2))
	}
}

func FuzzDecode(f *testing.F) {
	b, err := writes("x", "/a").Encode()
	require.NoError(f, err)
	f.Add(b)
	f.Add([]byte(`{"id":"x","bootId":"b","changes":[{"class":"net","net":{"link":1}}]}`))
	f.Add([]byte(`{"id":"x","bootId":"b","changes":[{"class":"file"}]}`))
	f.Add([]byte(`{"id":"x","bootId":"b","changes":[{"class":"signal","signal":{"pid":1,"signal":"\n"}}]}`))
	f.Add([]byte(`{"id":"x","bootId":"b","changes":[{"class":"process","process":{"pid":2,"started":1,"title":"\n"}}]}`))
	f.Add([]byte(`{"id":"x","bootId":"b","changes":[{"class":"load","load":{"resource":"processor","pid":1,"life":1,"groups":[{"path":"/a","id":1}]}}]}`))
	f.Add([]byte(`{"id":"x","bootId":"b","changes":[{"class":"command","command":{"name":"\n","start":["/a"],"revert":["/b","\n"],"timeout":1,"instance":"i"}}]}`))
	f.Add([]byte(`{"id":"x","bootId":"b","changes":[{"class":"stall","stall":{"file":{"path":"/a"},"for":1,"every":2}}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		op, err := Decode(data)
		if err != nil {
			return
		}
		for _, c := range op.Changes {
			require.NotContains(t, c.String(), "\n")
			require.NotEmpty(t, c.Target())
		}
		again, _, err := op.Clone()
		require.NoError(t, err)
		require.Equal(t, op.Changes, again.Changes)
	})
}
