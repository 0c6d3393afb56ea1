package monitor

import (
	"encoding/json"
	"errors"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/host"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

func TestHandoverIsReadOnce(t *testing.T) {
	for name, content := range map[string]string{
		"another start of the machine": `{"boot":"then"}`, "no statement probe": `{"boot":"now"}`, "damaged": `{"boot":`,
	} {
		a := newMonitor(t)
		require.NoError(t, a.TakeOver(), "there is none")
		fakenode.Write(t, a.handoverPath(), content)
		err := a.TakeOver()
		if name == "damaged" {
			require.ErrorContains(t, err, HandoverFile)
		} else {
			require.NoError(t, err, name)
		}
		require.NoFileExists(t, a.handoverPath())
		require.Nil(t, a.inherited)
	}
}

func TestALargeHandoverGoesWithoutTexts(t *testing.T) {
	h := handover{
		Boot: "now",
		Prepared: probe.Handover{
			Connections: []probe.PreparedConnection{{Name: 1, Statements: []probe.PreparedStatement{{Statement: 2, Text: 3}}}},
		},
		Digests: map[string][]digest.Kept{"a": {{Key: 3, Text: strings.Repeat("select ", 100)}}},
	}
	b, err := h.encode(1000)
	require.NoError(t, err)
	require.Contains(t, string(b), "select")
	b, err = h.encode(500)
	require.NoError(t, err)
	require.Less(t, len(b), 500)
	require.Contains(t, string(b), `{"key":3}`)
}

func TestAHandoverThatIsTooLargeGoesWithoutSessions(t *testing.T) {
	h := handover{Boot: "now", Sessions: map[string][]record.Kept{"a": make([]record.Kept, 100)}}
	b, err := h.encode(1 << 20)
	require.NoError(t, err)
	require.Contains(t, string(b), `"socket":`)
	b, err = h.encode(500)
	require.NoError(t, err)
	require.Less(t, len(b), 500)
	require.Contains(t, string(b), `"boot":"now"`)
}

func TestHandoverKeepsConnectionUsers(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	client, err := net.Dial("tcp4", l.Addr().String())
	require.NoError(t, err)
	defer client.Close()
	server, err := l.Accept()
	require.NoError(t, err)
	defer server.Close()
	from := client.LocalAddr().(*net.TCPAddr).AddrPort()
	instances := []state.Instance{
		{ID: "a", MainPID: os.Getpid(), HostNetwork: true, Ports: []uint16{l.Addr().(*net.TCPAddr).AddrPort().Port()}},
	}
	next := func(left map[string][]record.Kept) *Monitor {
		a := newMonitor(t)
		a.sessions = left
		a.tookOver = time.Now()
		a.records.recorder.Watch(map[string]record.Origin{"a": {}})
		return a
	}
	first := next(nil)
	first.instances = instances
	require.Empty(t, first.keepSessions())
	first.records.recorder.Session(&record.Session{ID: "a", Kind: record.KindLogin, Connection: 7, User: "app", Client: from})
	left := first.keepSessions()
	require.Len(t, left["a"], 1)

	second := next(maps.Clone(left))
	require.Equal(t, left, second.keepSessions(), "the instance was not found yet")
	second.tookOver = time.Now().Add(-time.Hour)
	require.Empty(t, second.keepSessions(), "it is gone")
	second.resumeSessions(instances)
	require.Empty(t, second.sessions)
	told, cancel := second.records.recorder.Subscribe("", nil)
	defer cancel()
	second.records.recorder.Statement(&record.Statement{ID: "a", Slow: true, Connection: 8, Client: from})
	require.Equal(t, "app", (<-told.C).User)

	require.NoError(t, errors.Join(client.Close(), server.Close()))
	third := next(left)
	third.resumeSessions(instances)
	require.Zero(t, third.records.recorder.Stats().Sessions, "it was closed meanwhile")
}

func TestHandoverFileIsPrivate(t *testing.T) {
	a := newMonitor(t)
	require.NoError(t, host.WriteState(a.handoverPath(), nil))
	info, err := os.Stat(a.handoverPath())
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode())
}

func TestCompatHandover(t *testing.T) {
	contract.Fixture(t, "prepared.json", func(t *testing.T, dir string) {
		data, err := contract.Filled[handover]().encode(maxHandover)
		require.NoError(t, err)
		require.NoError(t, host.WriteState(filepath.Join(dir, HandoverFile), data))
	}, func(t *testing.T, dir string) {
		stored := contract.Read(t, dir, "prepared.json")
		m := newMonitor(t)
		m.host = host.New(host.Config{StateDir: dir})
		require.NoError(t, m.TakeOver())
		require.NoFileExists(t, filepath.Join(dir, "prepared.json"))
		var h handover
		require.NoError(t, json.Unmarshal(stored, &h))
		contract.Whole(t, stored, h)
		require.Equal(t, "Text", h.Digests["key"][0].Text)
	})
}

func TestCompatHandoverOfARealNode(t *testing.T) {
	stored := contract.Read(t, "../../daemon/testdata/release-v0.8.0/cluster", HandoverFile)
	var h handover
	require.NoError(t, json.Unmarshal(stored, &h))
	contract.Whole(t, stored, h)
}
