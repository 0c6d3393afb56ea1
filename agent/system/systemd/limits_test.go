package systemd

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

// limited is a systemd whose db.service has 1 GiB and no limit of CPU.
func limited() *fake {
	f := newFake()
	f.units["db.service"]["MemoryMax"] = uint64(1 << 30)
	f.units["db.service"]["CPUQuotaPerSecUSec"] = uint64(math.MaxUint64)
	return f
}

func raised() Limits {
	return Limits{Unit: "db.service", Group: "/system.slice/db.service", MemoryBytes: 2 << 30, KeepMemory: true}
}

func TestSystemdTakesOverTheLimitsThatItIsToKeep(t *testing.T) {
	f := limited()
	l := raised()
	require.NoError(t, f.handler().Keep(l))
	require.Equal(t, []string{"set db.service MemoryMax=2147483648 runtime=true"}, f.calls)
	l.CPUMillicores = 1500
	l.KeepCPU = true
	require.NoError(t, f.handler().Keep(l))
	require.Equal(t, []string{"set db.service CPUQuotaPerSecUSec=1500000 runtime=true", "set db.service MemoryMax=2147483648 runtime=true"},
		f.calls[1:])
}

func TestSystemdIsToldNothingThatWouldChangeMore(t *testing.T) {
	for name, row := range map[string]struct {
		edit func(f *fake, l *Limits)
		says string
	}{
		"another limit that somebody wrote himself": {
			func(_ *fake, l *Limits) { l.CPUMillicores = 700 }, "CPUQuotaPerSecUSec for db.service differs",
		},
		"a service of another cgroup": {
			func(_ *fake, l *Limits) { l.Group = "/system.slice/x.service" }, "where the instance was found",
		},
		"the CPUs that a pin has chosen": {func(f *fake, l *Limits) {
			f.units["db.service"]["AllowedCPUs"] = []byte{3}
			l.Pinned = true
		}, "undo its NUMA placement"},
		"those of a container": {func(f *fake, l *Limits) {
			f.units["db.service"]["DelegateControllers"] = []string{"cpu", "cpuset"}
			l.Pinned = true
		}, "undo its NUMA placement"},
	} {
		t.Run(name, func(t *testing.T) {
			f := limited()
			l := raised()
			row.edit(f, &l)
			require.ErrorContains(t, f.handler().Keep(l), row.says)
			require.Empty(t, f.calls)
		})
	}

	f := limited()
	f.refuse = "set"
	require.ErrorContains(t, f.handler().Keep(raised()), "set the limits of db.service in systemd: access denied")
}

func TestUnitsAreKnownByTheirCgroups(t *testing.T) {
	for group, unit := range map[string]string{
		"/system.slice/db.service":                                           "db.service",
		`/system.slice/system-db.slice/db@1.service`:                         "db@1.service",
		"/system.slice/docker-4f5e.scope":                                    "docker-4f5e.scope",
		"/system.slice/db.service/workers":                                   "",
		"/user.slice/user-1000.slice/user@1000.service/app.slice/db.service": "", // of another systemd
		"/system.slice": "", "/db/orders": "", "/": "",
	} {
		require.Equal(t, unit, UnitOf(group), group)
	}
}
