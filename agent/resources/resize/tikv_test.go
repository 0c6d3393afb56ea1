package resize

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/crdtypes"
	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/node/reject"
	"github.com/mooring-dev/mooring/agent/system/cgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakecgroup"
	"github.com/mooring-dev/mooring/cmd/test/kit/fakenode"
)

// store is a TiKV with a block cache of 512 MiB, of which 300 are taken.
type store struct {
	*carried
	mu       sync.Mutex
	capacity string
	// sized has each size that its cache was given, with the memory limit at that time.
	sized []string
}

func newStore(t *testing.T, listens bool) *store {
	s := &store{carried: &carried{fixture: newFixture(t), t: t, now: time.Now()}, capacity: "512MiB"}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	in := s.AddInstance(t, "/db/orders", "orders")
	in.Engine = state.TiKV
	in.Ports = []uint16{20160}
	if listens {
		in.Ports = append(in.Ports, uint16(server.Listener.Addr().(*net.TCPAddr).Port))
	}

	fakenode.Write(t, s.Root+"/proc/4242/cmdline", "/tikv-server\x00--status-addr\x00"+server.Listener.Addr().String()+"\x00")
	for _, name := range []string{"fd", "net", "ns"} {
		require.NoError(t, os.Symlink("/proc/self/"+name, s.Root+"/proc/4242/"+name))
	}

	require.NoError(t, os.Symlink("/proc/self", s.Root+"/proc/self"))
	s.Files.Write = fakecgroup.Write
	s.start()
	s.a.fit = s.a.Fit
	return s
}

func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r.Method + " " + r.URL.Path {
	case "GET /config":
		fmt.Fprintf(w, `{"memory-usage-limit":"1GiB","storage":{"block-cache":{"capacity":%q}}}`, s.capacity)
	case "GET /metrics":
		fmt.Fprint(w, "# TYPE tikv_engine_block_cache_size_bytes gauge\ntikv_engine_block_cache_size_bytes{cf=\"all\",db=\"kv\"} 314572800\ntikv_engine_size_bytes{db=\"kv\",type=\"write\"} 9000000000\n")
	case "POST /config":
		var change map[string]string
		_ = json.NewDecoder(r.Body).Decode(&change) // what is wrong shows in the size
		limit, _ := os.ReadFile(s.Root + "/cgroup/db/orders/memory.max")
		s.capacity = change["storage.block-cache.capacity"]
		s.sized = append(s.sized, s.capacity+" of "+strings.TrimSpace(string(limit)))
	}
}

func TestTheBlockCacheOfTiKVShrinksBeforeItsLimitAndGrowsAfterIt(t *testing.T) {
	for mib, then := range map[int64]int64{768: 1024, 1536: 1536} {
		s := newStore(t, true)
		want := toMemory(mib)
		want.Cache = true
		want.AtOnce = true
		_, err := s.ask(want)
		require.NoError(t, err)
		r := s.carry()
		require.Equal(t, crdtypes.TargetVerified, r.State, r.Step)
		s.mu.Lock()
		require.Equal(t, []string{fmt.Sprintf("%dB of %d", mib<<19, then<<20)}, s.sized)
		s.mu.Unlock()
		_, limit := s.limits(t)
		require.Equal(t, fmt.Sprintln(mib<<20), limit)
	}
}

func TestUnsafeTiKVSizesAreRejected(t *testing.T) {
	s := newStore(t, true)
	before := s.Content(t)
	require.ErrorContains(t, shrunk(t, s.a, 600, Options{}), "the server's cache can grow to 512Mi, so the server needs 676Mi")
	want := toMemory(2048)
	want.Cache = true
	_, err := s.ask(want)
	require.ErrorContains(t, err, "a cache of 1024Mi exceeds the 921Mi that the server accepts without a restart")
	require.Equal(t, before, s.Content(t))
}

// The block cache keeps 45% of the limit that the server has started with.
func TestTiKVWithoutAStatusPortShrinksOnlyByForce(t *testing.T) {
	s := newStore(t, false)
	want := toMemory(768)
	want.Cache = true
	_, err := s.ask(want)
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "start it with --status-addr")
	less := cgroup.Size{MemoryBytes: want.Size.MemoryBytes}
	_, err = s.a.Resize(t.Context(), "orders", less, Options{DryRun: true})
	require.ErrorIs(t, err, reject.ErrRefused)
	require.ErrorContains(t, err, "its status port does not report the size")
	_, err = s.a.Resize(t.Context(), "orders", less, Options{DryRun: true, Force: true})
	require.NoError(t, err)
	out, err := s.a.Resize(t.Context(), "orders", memorySize(1536<<20), Options{DryRun: true})
	require.NoError(t, err)
	require.Contains(t, strings.Join(out.Reasons, "\n"), "cannot use the added memory if storage.block-cache.capacity limits it")
}
