package chaos

import (
	"errors"
	"net/netip"
	"strings"
	"time"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// now is CLOCK_BOOTTIME in all tests.
const now = time.Hour

// fixtures returns the targets scenarios can name.
func fixtures() map[string]Target {
	disk := func(file string) map[string]change.FileChange {
		files := map[string]change.FileChange{}
		for key, name := range map[string]string{"rbps": "read_bps", "wbps": "write_bps", "riops": "read_iops", "wiops": "write_iops"} {
			files[key] = change.FileChange{Path: strings.ReplaceAll(file, "*", name), CgroupID: 4242}
		}
		return files
	}
	pod := func(edit func(*Target)) Target {
		t := Target{
			Instance: state.Instance{
				ID:      "prod/db-0/postgres",
				Engine:  state.PostgreSQL,
				Cgroup:  state.Cgroup{Version: 2, Path: "/kubepods.slice/pod1.slice/c1.scope", ID: 4242},
				MainPID: 4711, MainStarted: 815,
				DataDir:    "/var/lib/postgresql/data",
				DataDevice: state.Device{Major: 253, Minor: 1},
				NetNS:      4026532001,
				PodUID:     "1",
				Declared:   &state.Declared{Directories: [state.MaxDirectories]state.NamedPath{{Name: "log", Path: "/wal"}}},
			},
			Freezer: change.FileChange{Path: "/sys/fs/cgroup/kubepods.slice/pod1.slice/c1.scope/cgroup.freeze", CgroupID: 4242, New: "1"},
		}
		control := func(file string) change.FileChange {
			return change.FileChange{Path: "/sys/fs/cgroup/kubepods.slice/pod1.slice/c1.scope/" + file, CgroupID: 4242}
		}
		t.Controls = Controls{
			CPU:     CPUControl{File: control("cpu.max"), PeriodMicros: 100_000, Millicores: 4000},
			Memory:  UseControl{File: control("memory.high"), Used: 1 << 30},
			Threads: UseControl{File: control("pids.max"), Limit: 500, Used: 40},
			Disk:    DiskControl{Files: disk(control("io.max").Path), Device: state.Device{Major: 253}},
		}
		t.OtherDevice = state.Device{Major: 253, Minor: 2}
		t.First = FirstProcess{PID: 4705, Started: 810}
		t.Processes = func() []TitledProcess {
			return []TitledProcess{
				{4711, 815, "postgres"}, {4712, 816, "postgres: checkpointer"}, {4713, 816, "postgres: background writer"},
				{4801, 2000, "postgres: app orders 10.1.2.3(4242) idle"}, {4802, 2001, "postgres: app orders 10.1.2.3(4243) idle"},
			}
		}
		t.Command = func(name string, arguments map[string]string) (change.CommandRun, error) {
			if name == "unheard-of" {
				return change.CommandRun{}, errors.New(`this node allows no command "unheard-of", only stale-mount`)
			}
			return change.CommandRun{
				Name:     name,
				Start:    []string{"/opt/faults/" + name, "on", arguments["volume"]},
				Revert:   []string{"/opt/faults/" + name, "off", arguments["volume"]},
				Timeout:  time.Second,
				Instance: t.Instance.ID,
				PID:      t.First.PID,
			}, nil
		}
		t.Others = []state.Instance{t.Instance, {ID: "prod/db-1/postgres", NetNS: 4026532002, MainPID: 4712, MainStarted: 816}}
		t.Charge = Charge{
			Processor:     []change.Group{{Path: "/sys/fs/cgroup/kubepods.slice/pod1.slice/c1.scope", ID: 4242}},
			CPUMillicores: 1500, CPUs: 4,
			Pod: change.Group{Path: "/sys/fs/cgroup/kubepods.slice/pod1.slice", ID: 4200}, PodMemoryBytes: 1 << 30,
			PodProcess: 4700, Address: netip.MustParseAddrPort("127.0.0.1:5432"), Login: true,
			Taken: map[state.Device]string{{Major: 8, Minor: 1}: "the node's root"},
		}
		edit(&t)
		return t
	}
	service := func(cgroup string) Target {
		return pod(func(t *Target) {
			t.Instance.PodUID = ""
			t.Instance.Cgroup.Path = cgroup
		})
	}
	v1 := func(t *Target) {
		t.Instance.Cgroup = state.Cgroup{
			Version: 1, Path: "/docker/c1", ID: 7,
			Paths: map[string]string{"cpu": "/docker/c1", "freezer": "/docker/c1"},
		}
		t.Freezer = change.FileChange{Path: "/sys/fs/cgroup/freezer/docker/c1/freezer.state", CgroupID: 99, New: "FROZEN"}
		t.Controls.CPU.File.Path = "/sys/fs/cgroup/cpu/docker/c1/cpu.cfs_quota_us"
		t.Controls.Memory = UseControl{Err: errors.New("version 1 has no memory.high")}
		t.Controls.Threads.File.Path = "/sys/fs/cgroup/pids/docker/c1/pids.max"
		t.Controls.Disk.Files = disk("/sys/fs/cgroup/blkio/docker/c1/blkio.throttle.*_device")
	}
	return map[string]Target{
		"pod": pod(func(*Target) {}),
		"v1":  pod(v1),
		"v1-freezer-elsewhere": pod(func(t *Target) {
			v1(t)
			t.Instance.Cgroup.Paths["freezer"] = "/"
		}),
		"redis":        pod(func(t *Target) { t.Instance.Engine = state.Redis }),
		"tikv":         pod(func(t *Target) { t.Instance.Engine = state.TiKV }),
		"unknown":      pod(func(t *Target) { t.Instance.Engine = "oracle" }),
		"sealed":       pod(func(t *Target) { t.Sealed = func() bool { return true } }),
		"host-network": pod(func(t *Target) { t.Instance.HostNetwork = true }),
		"meshed": pod(func(t *Target) {
			t.Instance.Ports = []uint16{5432}
			t.ProxyPorts = func([]netip.Prefix) ([]uint16, error) { return []uint16{15008}, nil }
		}),
		"v1-direct": pod(func(t *Target) {
			v1(t)
			t.Controls.Disk.Direct = true
		}),
		"no-controls": pod(func(t *Target) {
			err := errors.New("the controller is not enabled for this cgroup")
			t.Controls = Controls{CPUControl{Err: err}, UseControl{Err: err}, UseControl{Err: err}, DiskControl{Err: err}}
		}),
		"unlimited": pod(func(t *Target) {
			t.Controls.CPU.Millicores = 1 << 40
			t.Controls.Threads.Limit = 0
		}),
		"pressed": pod(func(t *Target) { t.Controls.Memory.Limit = 1 << 29 }),
		"short":   pod(func(t *Target) { t.Controls.CPU.PeriodMicros = 10_000 }),
		"long":    pod(func(t *Target) { t.Controls.CPU.PeriodMicros = 1_000_000 }),
		"v1-long": pod(func(t *Target) {
			v1(t)
			t.Controls.CPU.PeriodMicros = 1_000_000
		}),
		"v1-short": pod(func(t *Target) {
			v1(t)
			t.Controls.CPU.PeriodMicros = 10_000
		}),
		"service":         service("/system.slice/valkey.service"),
		"template":        service("/system.slice/system-postgresql.slice/postgresql@15-main.service"),
		"docker":          service("/system.slice/docker-0123.scope"),
		"user-service":    service("/user.slice/user-1000.slice/user@1000.service/app.slice/valkey.service"),
		"part-of-service": service("/system.slice/stack.service/valkey"),
		"in-sshd":         service("/system.slice/ssh.service"),
		"in-journald":     service("/system.slice/systemd-journald.service"),
		"no-command":      pod(func(t *Target) { t.Command = nil }),
		"restarted":       pod(func(t *Target) { t.Instance.MainStarted = 0 }),
		"no-netns":        pod(func(t *Target) { t.Instance.NetNS = 0 }),
		"one-process": pod(func(t *Target) {
			t.Processes = func() []TitledProcess { return []TitledProcess{{4711, 815, "mysqld"}} }
		}),
		"two-in-pod": pod(func(t *Target) {
			t.Others = append(t.Others, state.Instance{ID: "prod/db-0/redis", NetNS: t.Instance.NetNS})
		}),
		"shared":       pod(func(t *Target) { t.Instance.Cgroup.Shared = "cron lives in it, too" }),
		"no-disk":      pod(func(t *Target) { t.Instance.DataDevice = state.Device{Minor: 45} }),
		"no-data":      pod(func(t *Target) { t.Instance.DataDevice = state.Device{} }),
		"no-checksums": pod(func(t *Target) { t.Pages = errors.New("its data pages have no checksums") }),
		"no-directory": pod(func(t *Target) { t.Instance.DataDir = "" }),
		"no-freezer":   pod(func(t *Target) { t.Freezer = change.FileChange{} }),
		"made-again":   pod(func(t *Target) { t.Freezer.CgroupID = 4343 }),
		"unnumbered": pod(func(t *Target) {
			t.Instance.Cgroup.ID = 0
			t.Freezer.CgroupID = 0
		}),
		"no-cpu-limit": pod(func(t *Target) { t.CPUMillicores = 0 }),
		"two-cpus": pod(func(t *Target) {
			t.CPUMillicores = 3000
			t.CPUs = 2
		}),
		"cpu-shared":   pod(func(t *Target) { t.Processor = nil }),
		"cpus-unknown": pod(func(t *Target) { t.CPUs = 0 }),
		"v1-cpu": pod(func(t *Target) {
			v1(t)
			t.Processor = []change.Group{{Path: "/sys/fs/cgroup/cpu/docker/c1", ID: 5}, {Path: "/sys/fs/cgroup/cpuset/docker/c1", ID: 6}}
		}),
		"no-pod":          pod(func(t *Target) { t.Instance.PodUID = "" }),
		"static-pod":      pod(func(t *Target) { t.Instance.PodUID = "2" }),
		"no-memory-limit": pod(func(t *Target) { t.PodMemoryBytes = 0 }),
		"one-volume":      pod(func(t *Target) { t.Others[1].DataDevice = t.Instance.DataDevice }),
		"log-shared":      pod(func(t *Target) { t.Taken[t.OtherDevice] = "a volume of the pod with uid 2" }),
		"log-at-data":     pod(func(t *Target) { t.OtherDevice = t.Instance.DataDevice }),
		"log-at-other":    pod(func(t *Target) { t.Others[1].DataDevice = t.OtherDevice }),
		"on-root":         pod(func(t *Target) { t.Instance.DataDevice = state.Device{Major: 8, Minor: 1} }),
		"hidden-node":     pod(func(t *Target) { t.Taken = nil }),
		"no-pod-process":  pod(func(t *Target) { t.PodProcess = 0 }),
		"mysql-elsewhere": pod(func(t *Target) {
			t.Instance.Engine = state.MySQL
			t.Address = netip.MustParseAddrPort("10.1.2.3:3306")
		}),
		"tidb": pod(func(t *Target) { t.Instance.Engine = state.TiDB }),
		"tidb-no-login": pod(func(t *Target) {
			t.Instance.Engine = state.TiDB
			t.Login = false
		}),
		"ferretdb": pod(func(t *Target) { t.Instance.Engine = state.FerretDB }),
		"no-login": pod(func(t *Target) { t.Login = false }),
		"silent":   pod(func(t *Target) { t.Address = netip.AddrPort{} }),
		"on-host": pod(func(t *Target) {
			t.Instance.PodUID = ""
			t.Others[1].DataDevice = t.Instance.DataDevice
			t.First = FirstProcess{}
		}),
		"other-netns": pod(func(t *Target) { t.Others[1].NetNS = 0 }),
	}
}

// able says that the node can do everything but what is listed.
func able(except ...string) func(string) state.Capability {
	return func(name string) state.Capability {
		for _, e := range except {
			if e == name {
				return state.Capability{Name: name, Detail: "a kernel module is missing"}
			}
		}
		return state.Capability{Name: name, OK: true}
	}
}
