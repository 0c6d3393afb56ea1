package servercache

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// tikv is the status port of a server. An old one cannot be told to leave its configuration file
// alone, and cannot write it.
type tikv struct {
	capacity, used      string
	old, refuses        bool
	unshared, persisted bool
}

func (s *tikv) Within(time.Duration) error { return nil }

func (s *tikv) Ask(words ...string) (reply.Rows, error) {
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest(words[0], words[1], strings.NewReader(words[2])))
	return reply.Of([]string{strconv.Itoa(w.Code), w.Body.String()}), nil
}

func (s *tikv) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.Method + " " + r.URL.Path {
	case "GET /config":
		fmt.Fprintf(w, `{"memory-usage-limit":"10GiB","storage":{"data-dir":"/data","block-cache":{"shared":%t,"capacity":%s}}}`,
			!s.unshared, s.capacity)
	case "GET /metrics":
		for _, db := range []string{"kv", "raft"} {
			if s.used != "" {
				fmt.Fprintf(w, "tikv_engine_block_cache_size_bytes{cf=\"all\",db=%q} %s\n", db, s.used)
			}
		}
	case "POST /config":
		var change map[string]string
		if json.NewDecoder(r.Body).Decode(&change) != nil || s.refuses {
			http.Error(w, `failed to update, error: "no"`, http.StatusInternalServerError)
			return
		}
		s.capacity = strings.TrimSuffix(change["storage.block-cache.capacity"], "B")
		s.persisted = r.URL.Query().Get("persist") != "false"
		if s.old {
			http.Error(w, "config changed, but failed to persist change due to err: Os { code: 30 }", http.StatusInternalServerError)
		}
	}
}

func TestTiKVSaysSizesInSeveralWays(t *testing.T) {
	for said, want := range map[string]int64{
		`"3686MiB"`:     3686 << 20,
		`"4GiB"`:        4 << 30,
		`"1TiB"`:        1 << 40,
		`"512MB"`:       512 << 20,
		`"7KiB"`:        7 << 10,
		`"3865470566B"`: 3865470566,
		`3865470566`:    3865470566,
		`null`:          0,
		`"0KiB"`:        0,
		`"45%"`:         0,
		`-1`:            0,
		`"1KM"`:         0,
		`"99999PiB"`:    0,
	} {
		c, err := Read(&tikv{capacity: said}, state.TiKV)
		require.Equal(t, want, c.Bytes, said)
		require.Equal(t, want == 0, err != nil, "%s: %v", said, err)
	}

	_, err := Read(&tikv{capacity: `"4GiB"`, unshared: true}, state.TiKV)
	require.ErrorContains(t, err, "keep shared enabled")
	_, err = Read(&tikv{capacity: `"4GiB"`, used: "NaN"}, state.TiKV)
	require.ErrorContains(t, err, "is not a number")
}

func TestTheBlockCacheOfTiKVCountsOnceAndAsFull(t *testing.T) {
	c, err := Read(&tikv{capacity: `"4GiB"`, used: "1073741824"}, state.TiKV)
	require.NoError(t, err)
	require.EqualValues(t, 1<<30, c.UsedBytes)
	require.EqualValues(t, 6<<30, c.Full(3<<30, c.Bytes))
	c, err = Read(&tikv{capacity: `"4GiB"`}, state.TiKV)
	require.NoError(t, err)
	require.InDelta(t, 6<<30, c.Full(2<<30, c.Bytes), 1, "it has just started")
}

func TestTheBlockCacheOfTiKVIsSized(t *testing.T) {
	for _, s := range []*tikv{{}, {old: true}} {
		s.capacity = "3865470566"
		for _, size := range []int64{2 << 30, 8 << 30, 3865470566} {
			c, err := Set(t.Context(), s, state.TiKV, size)
			require.NoError(t, err)
			require.Equal(t, size, c.Bytes)
			require.False(t, s.persisted)
		}
		_, err := Set(t.Context(), s, state.TiKV, 9500<<20)
		require.ErrorContains(t, err, "exceeds the 9216Mi that the server accepts without a restart")
	}

	_, err := Set(t.Context(), &tikv{capacity: `"4GiB"`, refuses: true}, state.TiKV, 2<<30)
	require.ErrorContains(t, err, `with status 500: "failed to update`)
}
