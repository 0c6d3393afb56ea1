package collect

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/system/usage"
	"github.com/mooring-dev/mooring/bpf/iolatency"
)

func TestBlockLatencyNeedsACgroupThatIsCharged(t *testing.T) {
	dir := t.TempDir()
	var st unix.Stat_t
	require.NoError(t, unix.Stat(dir, &st))
	in := &state.InstanceStatus{Instance: state.Instance{MainPID: 7, PIDs: []int{7, 8}, Cgroup: state.Cgroup{ID: 42}}}
	type watches = map[uint64]iolatency.IOWatch
	server := iolatency.IOServer(7)
	byProcess := iolatency.IOWatch{Fsync: true, PIDs: in.PIDs}

	require.Equal(t, watches{server: byProcess}, ioWatches(in, nil), "shared cgroup")
	require.Equal(t, watches{server: byProcess}, ioWatches(in, usage.Dirs{"memory": dir}), "v1 without blkio")
	require.Equal(t, watches{st.Ino: {Block: true}, server: byProcess}, ioWatches(in, usage.Dirs{"blkio": dir}), "v1")
	require.Equal(t, watches{42: {Fsync: true}}, ioWatches(in, usage.Dirs{"": dir}), "v2 without io")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "io.stat"), nil, 0o600))
	require.Equal(t, watches{42: {Block: true, Fsync: true}}, ioWatches(in, usage.Dirs{"": dir}), "v2")
	require.NoError(t, os.Mkdir(filepath.Join(dir, "container"), 0o700))
	require.Equal(t, watches{42: {Block: true}, server: byProcess}, ioWatches(in, usage.Dirs{"": dir}), "v2 with a child")
}
