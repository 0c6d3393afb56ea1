package collect

import (
	"bytes"
	"encoding/base64"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
)

func TestRefusedLoginsAreKeptForTheNextAgent(t *testing.T) {
	var log bytes.Buffer
	dir := t.TempDir()
	start := func() {
		NewProbes(host.New(host.Config{StateDir: dir}), nil, "", slog.New(slog.NewTextHandler(&log, nil)))
	}
	path := filepath.Join(dir, RefusedFile)
	start()
	require.Empty(t, log.String(), "none were refused yet")
	require.NoFileExists(t, path)
	require.NoError(t, os.WriteFile(path, []byte("{"), 0o600))
	start()
	require.Contains(t, log.String(), "cannot load the failed logins")
	kept := `{"key": "` + base64.StdEncoding.EncodeToString(make([]byte, 32)) + `", "refused": {}}`
	require.NoError(t, os.WriteFile(path, []byte(kept), 0o600))
	log.Reset()
	start()
	require.Empty(t, log.String())
}

func TestOnlyOptedInInstancesAreProbed(t *testing.T) {
	a := &Probes{}
	a.loginsFile = filepath.Join(t.TempDir(), "logins")
	require.NoError(t, os.WriteFile(a.loginsFile, []byte(`{"/pg": {"username": "u", "password": "p"}}`), 0o600))
	spec := state.ProbeSpec{Secret: "s", Read: time.Second, Write: state.WriteOff, TLS: state.TLSDisable}
	targets, err := a.targets([]state.Instance{
		{ID: "/pg", Source: "standalone", Engine: state.PostgreSQL},
		{ID: "/other", Source: "standalone", Engine: state.PostgreSQL},
		{ID: "ns/a/c", Namespace: "ns", Source: "kubernetes", Engine: state.MySQL, Declared: &state.Declared{Probe: spec}},
		{ID: "ns/b/c", Namespace: "ns", Source: "kubernetes", Engine: state.MySQL, Declared: &state.Declared{}},
		{ID: "ns/d/c", Namespace: "ns", Source: "kubernetes", Engine: state.MySQL},
		{ID: "ns/e/c", Namespace: "ns", Source: "kubernetes", Engine: state.TiDB, Declared: &state.Declared{Probe: spec}},
	})
	require.NoError(t, err)
	require.Len(t, targets, 3)
	require.Equal(t, state.TiDB, targets[2].Engine, "what cannot be asked is told of, not left out")
	require.Equal(t, "/pg ", targets[0].ID+" "+targets[0].Namespace)
	require.Equal(t, "ns/a/c ns", targets[1].ID+" "+targets[1].Namespace)
	require.NoError(t, os.Chmod(a.loginsFile, 0o644))
	targets, err = a.targets([]state.Instance{{ID: "/pg", Source: "standalone", Engine: state.PostgreSQL}})
	require.ErrorContains(t, err, "0600")
	require.Empty(t, targets)
}

func TestLoginsDoNotDependOnWhichServerStartedFirst(t *testing.T) {
	first := state.Instance{ID: "/db", Cgroup: state.Cgroup{Path: "/db"}, Ports: []uint16{1}}
	second := state.Instance{ID: "/db:2", Cgroup: first.Cgroup, Ports: []uint16{2}}
	both := []state.Instance{first, second}
	byPort := map[string]state.ProbeSpec{"/db:1": {}, "/db:2": {}}
	byPath := map[string]state.ProbeSpec{"/db": {}}
	require.Equal(t, "/db:1", loginID(&first, both, byPort))
	require.Equal(t, "/db", loginID(&first, both, byPath))
	require.Equal(t, "/db:2", loginID(&second, both, byPath), "the first server's password is not for its neighbor")
	require.Equal(t, "/db", loginID(&second, both[1:], byPath))
}
