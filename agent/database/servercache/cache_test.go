package servercache

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/database/reply"
)

// innodb is a server with a buffer pool. Where chunk is 0 it changes at once, as newer
// MariaDB does; else a thread of its own begins after a look and needs some more, and late
// says that the variable has the new size only then, as in MySQL.
type innodb struct {
	late                               bool
	to                                 int64
	size, pool, chunk, instances, most int64
	free, read, created                int64 // pages
	looks                              int
	says                               string
	fail                               error
	asked                              []string
	// later is how often it gives up for now.
	later int
}

func (s *innodb) Within(time.Duration) error { return nil }

func (s *innodb) Ask(words ...string) (reply.Rows, error) {
	sql := words[0]
	s.asked = append(s.asked, sql)
	row := func(name string, v any) []string { return []string{name, fmt.Sprint(v)} }
	switch {
	case strings.Contains(sql, "GLOBAL VARIABLES"):
		return reply.Of(
			row("innodb_buffer_pool_size", s.size), row("innodb_buffer_pool_chunk_size", s.chunk),
			row("innodb_buffer_pool_instances", s.instances),
			row("innodb_buffer_pool_size_max", s.most), row("innodb_page_size", 16384),
		), nil
	case strings.Contains(sql, "GLOBAL STATUS"):
		s.looks--
		switch s.looks {
		case 3:
			s.says = "Withdrawing blocks to be shrunken."
		case 0:
			s.size = s.to
			s.pool = s.to
			s.says = "Completed resizing buffer pool at 261218  5:00:00."
		}
		return reply.Of(
			row("Innodb_buffer_pool_resize_status", s.says), row("Innodb_buffer_pool_pages_total", s.pool/16384),
			row("Innodb_buffer_pool_pages_free", s.free),
			row("Innodb_pages_read", s.read), row("Innodb_pages_created", s.created),
		), nil
	case strings.Contains(sql, "innodb_buffer_pool_size="):
		_, text, _ := strings.Cut(sql, "size=")
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil || s.fail != nil {
			return reply.Rows{}, errors.Join(err, s.fail)
		}

		s.later--
		if s.later >= 0 {
			return reply.Rows{}, errors.New("error: error 1221")
		}

		s.to = n
		if s.chunk == 0 {
			s.size = n
			s.pool = n
			break
		}

		if s.looks > 0 {
			return reply.Rows{}, errors.New("another resize is in progress")
		}

		s.looks = 5
		if !s.late {
			s.size = n
		}
	}
	return reply.Rows{}, nil
}

func TestABufferPoolIsSizedAndWaitedFor(t *testing.T) {
	for name, as := range map[string]innodb{
		"by a thread of the server's": {chunk: 128 << 20}, "and said when it is there": {chunk: 128 << 20, late: true}, "at once": {},
		"after one that was given up": {chunk: 128 << 20, says: "Resizing buffer pool failed, finished resizing at 1"},
		"after one that is under way": {chunk: 128 << 20, late: true, to: 2 << 30, looks: 5, says: "Resizing also other hash tables."},
	} {
		t.Run(name, func(t *testing.T) {
			s := &as
			chunk := as.chunk
			s.size = 1 << 30
			s.pool = 1 << 30
			s.instances = 2
			c, err := Set(t.Context(), s, state.MariaDB, 700<<20)
			require.NoError(t, err)
			require.False(t, c.Changing)
			require.Equal(t, s.size, s.pool, "it is there when Set returns")
			require.LessOrEqual(t, c.Bytes, int64(700<<20), "a cache never takes more than it was given")
			require.Zero(t, c.Bytes%max(2*chunk, 1<<20))
			asked := len(s.asked)
			_, err = Set(t.Context(), s, state.MariaDB, 700<<20)
			require.NoError(t, err)
			for _, sql := range s.asked[asked:] {
				require.NotContains(t, sql, "size=", "a size that is there is not set again")
			}
		})
	}
}

func TestInvalidSizeIsRejectedUpFront(t *testing.T) {
	s := &innodb{size: 1 << 30, pool: 1 << 30, chunk: 128 << 20, instances: 8, most: 4 << 30}
	for want, size := range map[string]int64{"smaller than the server's chunk size of 1024Mi": 900 << 20, "without a restart": 5 << 30} {
		_, err := Set(t.Context(), s, state.MySQL, size)
		require.ErrorContains(t, err, want)
	}

	require.EqualValues(t, 1<<30, s.size)
	_, err := Set(t.Context(), s, state.PostgreSQL, 1<<30)
	require.ErrorContains(t, err, "shared_buffers")
	_, err = Read(s, state.TiDB)
	require.ErrorContains(t, err, "one tidb_server_memory_limit for the whole cluster")
	_, err = Read(s, state.GoldenDB)
	require.ErrorContains(t, err, "cannot be resized online")
}

func TestAServerThatGivesUpOrHangsIsTold(t *testing.T) {
	s := &innodb{size: 1 << 30, pool: 1 << 30, chunk: 128 << 20, fail: errors.New("denied")}
	_, err := Set(t.Context(), s, state.MySQL, 512<<20)
	require.ErrorContains(t, err, "set the cache to 512Mi: denied")
	c, err := Read(&innodb{size: 1 << 30, pool: 1 << 30, says: "Resizing buffer pool failed, finished resizing at\n\x01 5"}, state.MySQL)
	require.NoError(t, err, "what was given up at some time keeps nobody from another size")
	require.Equal(t, "Resizing buffer pool failed, finished resizing at 5", c.GaveUp)
	s = &innodb{size: 512 << 20, pool: 1 << 30, says: "Withdrawing blocks to be shrunken."}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	_, err = Set(ctx, s, state.MySQL, 512<<20)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.ErrorContains(t, err, "already resizing its cache")
	_, err = Read(&innodb{}, state.MySQL)
	require.ErrorContains(t, err, "does not report innodb_buffer_pool_size")
}

// documents is a server of MongoDB whose cache is emptied with each look.
type documents struct{ size, used int64 }

func (s *documents) Within(time.Duration) error { return nil }

func (s *documents) Ask(words ...string) (reply.Rows, error) {
	if _, size, ok := strings.Cut(words[0], "cache_size="); ok {
		n, err := strconv.ParseInt(strings.TrimSuffix(size, `M"}`), 10, 64)
		s.size = n << 20
		return reply.Rows{}, err
	}
	if len(words) != 3 { // getParameter of an allocator without any
		return reply.Rows{}, errors.New("error 72")
	}
	s.used = max(s.used-(100<<20), 0)
	return reply.Of([]string{fmt.Sprint(s.size), fmt.Sprint(s.used)}), nil
}

func TestACacheOfWiredTigerIsEmptiedFirst(t *testing.T) {
	s := &documents{size: 1 << 30, used: 1 << 30}
	c, err := Set(t.Context(), s, state.MongoDB, 700<<20+5)
	require.NoError(t, err)
	require.EqualValues(t, 700<<20, c.Bytes)
	require.LessOrEqual(t, c.UsedBytes, c.Bytes)
	_, err = Read(&documents{}, state.MongoDB)
	require.ErrorContains(t, err, "not a number")
}

func TestAServerThatGivesUpForNowIsAskedAgain(t *testing.T) {
	s := &innodb{size: 1 << 30, pool: 1 << 30, later: 2}
	_, err := Set(t.Context(), s, state.MariaDB, 512<<20)
	require.NoError(t, err)
	require.EqualValues(t, 512<<20, s.size)
}

func TestACacheThatIsNotFullYetIsCountedAsIfItWere(t *testing.T) {
	const gib = 1 << 30
	pages := func(bytes int64) int64 { return bytes / 16384 }
	for name, c := range map[string]struct {
		server        Server
		engine        state.Engine
		inUse, as, is int64
	}{
		"just started": {
			&innodb{size: 8 * gib, pool: 8 * gib, free: pages(7 * gib), read: pages(gib)}, state.MariaDB, 3 * gib, 8 * gib, 10 * gib,
		},
		"just started, and made smaller": {
			&innodb{size: 8 * gib, pool: 8 * gib, free: pages(7 * gib), read: pages(gib)}, state.MariaDB, 3 * gib, 4 * gib, 6 * gib,
		},
		"full, and made smaller": {
			&innodb{size: 8 * gib, pool: 8 * gib, read: pages(90 * gib)}, state.MySQL, 10 * gib, 4 * gib, 6 * gib,
		},
		"it was full, and a table is dropped": {
			&innodb{size: 8 * gib, pool: 8 * gib, free: pages(6 * gib), created: pages(8 * gib)}, state.MySQL, 10 * gib, 8 * gib, 10 * gib,
		},
		"temporary tables came and went": {
			&innodb{size: 8 * gib, pool: 8 * gib, free: pages(7 * gib), created: pages(90 * gib)}, state.MySQL, 3 * gib, 8 * gib, 10 * gib,
		},
		"MongoDB has just started":          {&documents{size: 8 * gib, used: gib + 100<<20}, state.MongoDB, 3 * gib, 8 * gib, 10 * gib},
		"MongoDB is full, and made smaller": {&documents{size: 8 * gib, used: 9 * gib}, state.MongoDB, 10 * gib, 4 * gib, 6 * gib},
		"Redis has expired most": {
			&kv{max: 4 * gib, used: gib, policy: "allkeys-lru"}, state.Redis, 3 * gib, 4 * gib, 4 * gib,
		},
		"Redis has more beside it": {
			&kv{max: 4 * gib, used: 4 * gib, policy: "allkeys-lru"}, state.Redis, 5 * gib, 2 * gib, 3 * gib,
		},
	} {
		t.Run(name, func(t *testing.T) {
			has, err := Read(c.server, c.engine)
			require.NoError(t, err)
			require.Equal(t, c.is, has.Full(c.inUse, c.as))
		})
	}
}

// kv is a server that speaks Redis' protocol.
type kv struct {
	max, used int64
	policy    string
	saving    int
	role      string
	// buffered is what of used waits for replicas.
	buffered int64
}

func (s *kv) Within(time.Duration) error { return nil }

func (s *kv) Ask(args ...string) (reply.Rows, error) {
	switch strings.Join(args[:2], " ") {
	case "INFO replication":
		return reply.Of([]string{"role:" + s.role + "\r\n"}), nil
	case "CONFIG GET":
		return reply.Rows{}, errors.New("NOPERM")
	case "INFO memory":
		return reply.Of([]string{fmt.Sprintf("# Memory\r\nused_memory:%d\r\nmaxmemory_policy:%s\r\nmem_not_counted_for_evict:%d\r\nmaxmemory:%d\r\n",
			s.used, s.policy, s.buffered, s.max)}), nil
	case "INFO persistence":
		return reply.Of([]string{fmt.Sprintf("rdb_bgsave_in_progress:%d\r\n", s.saving)}), nil
	case "CONFIG SET":
		n, err := strconv.ParseInt(args[3], 10, 64)
		s.max = n
		s.used = min(s.used, n)
		return reply.Of([]string{"OK"}), err
	}
	return reply.Of([]string{"OK"}), nil
}

func TestRedisMaxmemory(t *testing.T) {
	s := &kv{max: 1 << 30, used: 900 << 20, policy: "allkeys-lru"}
	c, err := Set(t.Context(), s, state.Redis, 512<<20)
	require.NoError(t, err)
	require.EqualValues(t, 512<<20, c.Bytes)

	for says, s := range map[string]*kv{
		"noeviction cannot evict":   {policy: "noeviction"},
		"volatile-lru cannot evict": {policy: "volatile-lru"},
		"a replica":                 {policy: "allkeys-lru", role: "slave"},
	} {
		s.max = 1 << 30
		s.used = 900 << 20
		_, err = Set(t.Context(), s, state.Valkey, 950<<20)
		require.ErrorContains(t, err, says)
	}
	s = &kv{max: 1 << 30, used: 900 << 20, policy: "noeviction"}
	_, err = Set(t.Context(), s, state.Valkey, 2<<30)
	require.NoError(t, err, "more is always welcome")

	s = &kv{max: 1 << 30, used: 1 << 20, saving: 1}
	c, err = Read(s, state.Redis)
	require.NoError(t, err)
	require.ErrorContains(t, c.Check(512<<20), "background save")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	_, err = Set(ctx, s, state.Redis, 512<<20)
	require.ErrorIs(t, err, context.DeadlineExceeded, "what passes is waited for")
	_, err = Set(t.Context(), &kv{}, state.Redis, 512<<20)
	require.ErrorContains(t, err, "maxmemory is not set")
}

func TestFullRedisWithALaggingReplicaIsNotResizing(t *testing.T) {
	c, err := Read(&kv{max: 1 << 30, used: 1100 << 20, buffered: 100 << 20, policy: "allkeys-lru"}, state.Redis)
	require.NoError(t, err)
	require.False(t, c.Changing)
}

// observer is a server of OceanBase, which keeps an eighth of its memory for itself.
type observer struct{ limit, assigned int64 }

func (s *observer) Within(time.Duration) error { return nil }

func (s *observer) Ask(words ...string) (reply.Rows, error) {
	if strings.Contains(words[0], "V$OB_SERVERS") {
		return reply.Of([]string{"10.1.2.3", "2882", fmt.Sprint(s.limit), fmt.Sprint(s.limit - s.limit/8), fmt.Sprint(s.assigned)}), nil
	}
	var mib int64
	if _, err := fmt.Sscanf(words[0], "ALTER /* mooring */ SYSTEM SET memory_limit = '%dM' SERVER = '10.1.2.3:2882'", &mib); err != nil {
		return reply.Rows{}, err
	}
	s.limit = mib << 20
	return reply.Rows{}, nil
}

func TestOneServerOfOceanBaseIsSized(t *testing.T) {
	s := &observer{limit: 16 << 30, assigned: 4 << 30}
	c, err := Read(s, state.OceanBase)
	require.NoError(t, err)
	require.EqualValues(t, 16<<30, c.Bytes)
	c, err = Set(t.Context(), s, state.OceanBase, 8<<30+5)
	require.NoError(t, err)
	require.EqualValues(t, 8<<30, c.Bytes)
	_, err = Set(t.Context(), s, state.OceanBase, 9<<29)
	require.ErrorContains(t, err, "shrink their resource units first")
	require.EqualValues(t, 8<<30, s.limit)

	_, err = Read(&observer{}, state.OceanBase)
	require.ErrorContains(t, err, "a memory_limit of 0")
	_, err = Read(&innodb{}, state.OceanBase)
	require.ErrorContains(t, err, "NAME@sys")
}

// tidb is a server that has this for its tidb_server_memory_limit, or is too old for one.
type tidb string

func (tidb) Within(time.Duration) error { return nil }

func (s tidb) Ask(...string) (reply.Rows, error) {
	if s == "" {
		return reply.Rows{}, nil
	}
	return reply.Of([]string{"tidb_server_memory_limit", string(s)}), nil
}

func TestLimitExceedsTiDBsMemoryLimit(t *testing.T) {
	for _, s := range []tidb{"", "80%", "0", "7GB", "8191MiB", "536870912", "much"} {
		require.NoError(t, CheckLimit(s, state.TiDB, 8<<30), s)
	}
	for _, s := range []tidb{"8GB", "32GiB", "1TB", "9000MB", "17179869184"} {
		require.ErrorContains(t, CheckLimit(s, state.TiDB, 8<<30),
			"tidb_server_memory_limit is "+string(s)+", so the server would be OOM-killed at 8192Mi")
	}
	require.NoError(t, CheckLimit(tidb("32GB"), state.MySQL, 8<<30))
}

func TestEngineTableNamesOnlyImplementedCaches(t *testing.T) {
	for _, f := range state.Engines() {
		require.Equal(t, f.Engine.Traits().Cache != "", Able(f.Engine) == nil, f.Engine)
	}
}
