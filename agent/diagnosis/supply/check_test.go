package supply

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/api/trend"
)

const (
	steps = 60
	onset = 30
)

// script fills in step i.
type script func(i int64, p *trend.Summary)

func history(length time.Duration, scripts ...script) []trend.Summary {
	points := make([]trend.Summary, steps)
	for i := range points {
		p := &points[i]
		p.Start = time.Unix(0, 0).Add(time.Duration(i) * length)
		p.Length = length
		p.Total.Calls = 1000
		for _, s := range scripts {
			s(int64(i), p)
		}
	}
	return points
}

func use(kind state.SupplyKind, limit int64, used func(int64) int64) script {
	return func(i int64, p *trend.Summary) {
		s := state.Supply{Kind: kind, Used: used(i), Limit: limit}
		if kind == state.SupplySpace {
			s.Name = "data"
		}
		p.Supplies = append(p.Supplies, s)
	}
}

// volume has 1000 GiB.
func volume(used func(int64) int64) script {
	return use(state.SupplySpace, 1000*gibibyte, func(i int64) int64 { return used(i) * gibibyte })
}

func flat(n int64) func(int64) int64 { return func(int64) int64 { return n } }

// jump has another value for some steps from the onset.
func jump(usual, other, length int64) func(int64) int64 {
	return func(i int64) int64 {
		if i >= onset && i < onset+length {
			return other
		}
		return usual
	}
}

func fails(code string, length int64) script {
	return func(i int64, p *trend.Summary) {
		p.Codes = []trend.Code{{Code: code, Count: uint64(jump(0, 50, length)(i))}}
	}
}

func held(of state.Held, kind state.HolderKind, amount int64, stalled bool) script {
	return func(_ int64, p *trend.Summary) {
		p.Sessions.Holders = []state.Holder{{Of: of, Kind: kind, Amount: amount, Stalled: stalled}}
	}
}

// The server's counters are read in every second step.
func overflows(i int64, p *trend.Summary) { p.Supplies[0].Overflows = uint64(i % 2 * 100) }

func cache(hits, misses func(int64) int64) script {
	return func(i int64, p *trend.Summary) {
		p.Activity = trend.Activity{HasEngine: true, ReadBytes: 1}
		p.Activity.CacheHits = uint64(i % 2 * hits(i))
		p.Activity.CacheMisses = uint64(i % 2 * misses(i))
	}
}

func describe(all []Shortage) string {
	var words []string
	for _, s := range all {
		words = append(words, s.Subject(), [...]string{Tight: "tight", Low: "low", Exhausted: "exhausted"}[s.Level])
		words = append(words, s.Codes...)
		if s.Holder != nil {
			words = append(words, string(s.Holder.Kind))
		}
		if s.Left > 0 {
			words = append(words, s.Left.Round(time.Minute).String())
		}
		if s.To < steps-1 {
			words = append(words, "ended")
		}
	}
	return strings.Join(words, " ")
}

func TestShortages(t *testing.T) {
	// A case that wants nothing must have no shortage at any moment.
	expect := func(name string, e state.Engine, want string, scripts ...script) {
		points := history(trend.Step, scripts...)
		assert.Equal(t, want, describe(Check(noThresholds, e, points, 0).Shortages), name)
		for n := 0; n < steps && want == ""; n++ {
			assert.Empty(t, Check(noThresholds, e, points[:n], 0).Shortages, "%s, after %d steps", name, n)
		}
	}
	pg := state.PostgreSQL
	my := state.MariaDB
	redis := state.Valkey
	full := volume(jump(400, 1000, steps))
	expect("full volume", my, "space/data exhausted", full)
	expect("briefly full", pg, "space/data exhausted 53100 ended", volume(jump(400, 1000, 1)), fails("53100", 1))
	expect("shared memory is full", pg, "", volume(flat(400)), fails("53100", steps))
	expect("large remainder", pg, "", volume(flat(980)))
	expect("still low", pg, "space/data low", use(state.SupplySpace, gibibyte, jump(980*mebibyte, gibibyte, 1)))
	expect("filling", pg, "space/data low 10m0s", volume(func(i int64) int64 { return 405 + 5*i }))
	expect("filling slowly", pg, "", volume(func(i int64) int64 { return 600 + i }))
	expect("mostly empty", pg, "", volume(func(i int64) int64 { return 8 * i }))
	expect("one large file", pg, "", volume(jump(500, 900, steps)))
	expect("short load", pg, "", volume(func(i int64) int64 { return 500 + 20*min(9, max(0, i-onset)) }))
	expect("fast sawtooth", pg, "", volume(func(i int64) int64 { return 600 + i%4*100 }))
	expect("slow sawtooth", pg, "", volume(func(i int64) int64 { return 500 + (i+19)%20*20 }))
	expect("no inode limit", pg, "", use(state.SupplyInodes, 0, flat(0)))
	expect("cached files", pg, "", use(state.SupplyDescriptors, 1024, flat(1010)))
	expect("descriptors", pg, "descriptors exhausted", use(state.SupplyDescriptors, 1024, flat(1024)))

	slot := func(bytes int64, stalled bool) script {
		return func(i int64, p *trend.Summary) {
			use(state.SupplySlotLog, 0, flat(bytes))(i, p)
			held(state.HeldLog, state.HolderSlot, bytes, stalled)(i, p)
		}
	}
	dies := func(i int64, p *trend.Summary) {
		if i >= onset {
			p.Replication.ProbeFailing = true
			p.Sessions.Holders = nil
		}
	}
	expect("slot fills the volume", pg, "space/data exhausted replication slot", full, slot(300*gibibyte, true), dies)
	expect("innocent slot", pg, "space/data exhausted", full, slot(gibibyte, false))
	expect("abandoned slot", pg, "slot-log low replication slot", slot(gibibyte, true))
	expect("slot on a small volume", pg, "slot-log low replication slot",
		use(state.SupplySpace, gibibyte, flat(gibibyte/2)), slot(200*mebibyte, true))
	expect("restarting standby", pg, "", volume(flat(1)), slot(200*mebibyte, true),
		use(state.SupplyUnarchivedLog, 0, flat(100*mebibyte)))
	expect("archiver", pg, "unarchived-log low archiver", slot(gibibyte, false),
		use(state.SupplyUnarchivedLog, 0, flat(gibibyte)), held(state.HeldLog, state.HolderArchiver, gibibyte, true))
	expect("wraparound", pg, "transaction-ids low prepared transaction",
		use(state.SupplyTransactionIDs, 2e9, flat(17e8)), held(state.HeldSnapshot, state.HolderPrepared, 16e8, false))

	expect("large pool", pg, "", use(state.SupplyConnections, 100, jump(95, 100, 2)))
	expect("limit of one account", pg, "", use(state.SupplyConnections, 100, flat(9)), fails("53300", steps))
	expect("refused between readings", pg, "connections exhausted 53300",
		use(state.SupplyConnections, 100, flat(95)), fails("53300", steps))
	expect("refused inside TLS", redis, "connections exhausted", use(state.SupplyConnections, 0, flat(9)), overflows)
	expect("no login", state.TiDB, "prepared-statements exhausted 1461", fails("1461", steps))
	expect("a gateway passes the error on", state.ProxySQL, "", fails("1461", steps))
	expect("maxmemory", redis, "server-memory exhausted OOM", fails("OOM", steps))
	expect("one large write", redis, "", fails("OOM", 1))
	redo := use(state.SupplyRedoLog, 1000*mebibyte, flat(850*mebibyte))
	writes := func(bytes int64) script {
		return func(i int64, p *trend.Summary) { p.Activity.LogBytes = uint64(i % 2 * bytes) }
	}
	expect("redo log", my, "redo-log tight", redo, writes(100*mebibyte))
	expect("lazy checkpoints", my, "", redo, writes(mebibyte))

	pool := use(state.SupplyPageCache, 100, flat(100))
	keys := use(state.SupplyKeyCache, 100, flat(100))
	missing := cache(flat(9000), jump(0, 4000, steps))
	expect("outgrown", my, "cache tight", pool, missing)
	expect("use unknown", pg, "cache tight", use(state.SupplyPageCache, 100, flat(0)), missing)
	expect("always larger than the cache", my, "", pool, cache(flat(9000), jump(1000, 2000, steps)))
	expect("new scan", my, "", pool, cache(flat(9000), jump(0, 90000, steps)))
	expect("few misses", my, "", pool, cache(flat(90), jump(0, 40, steps)))
	expect("warming", my, "", use(state.SupplyPageCache, 100, flat(20)), missing)
	expect("restart", pg, "", pool, missing, func(i int64, p *trend.Summary) { p.Restarts = int(jump(0, 1, 1)(i)) })
	expect("kernel's cache", pg, "", pool, missing, func(_ int64, p *trend.Summary) { p.Activity.ReadBytes = 0 })
	expect("evicts by design", redis, "", keys, overflows, cache(flat(9000), jump(0, 500, steps)))
	expect("evicts keys in use", redis, "key-cache exhausted", keys, overflows, missing)
	expect("evictions in other steps", redis, "key-cache exhausted", keys, missing,
		func(i int64, p *trend.Summary) { overflows(i+1, p) })
	expect("absent keys", redis, "", keys, missing)
}

func TestLongerGrowthIsExtrapolatedFurther(t *testing.T) {
	points := history(5*time.Minute, volume(func(i int64) int64 { return 701 + i }))
	require.Equal(t, "space/data low 20h0m0s", describe(Check(noThresholds, state.MySQL, points, steps-1).Shortages))
}

func TestEverySupplyIsCheckedOrMissing(t *testing.T) {
	for kind := state.SupplySpace; kind <= state.SupplyMultixactIDs; kind++ {
		engines := entryOf(kind).of
		if engines == nil {
			engines = []state.Engine{state.OceanBase}
		}

		for _, e := range engines {
			r := Check(noThresholds, e, history(trend.Step, use(kind, 1e6, flat(1e6)), overflows,
				cache(flat(9000), jump(0, 4000, steps))), 0)
			require.Len(t, r.Rows, 1, kind)
			require.Len(t, r.Shortages, 1, kind)
			require.NotContains(t, r.Missing, kind)
			missing := Check(noThresholds, e, history(trend.Step), 0).Missing
			require.Len(t, missing, len(r.Missing)+1, kind)
		}
	}
}

// A new limit in the snapshot must reach the table.
func TestEveryMeasuredLimitReachesTheTable(t *testing.T) {
	in := state.InstanceStatus{Usage: &state.Usage{
		Group: &state.GroupUsage{}, Tasks: state.TaskUsage{Threads: 1}, Network: &state.NetworkUsage{},
		Survey: &state.Survey{
			Directories: []state.Directory{{SizeBytes: 1, Inodes: 1e6}}, Fullest: state.DescriptorUsage{Open: 1},
		},
	}}
	snapshot := state.Snapshot{Machine: &state.Machine{Conntrack: &state.Conntrack{}}}
	before := trend.SampleOf(&snapshot, &in)
	rows := func() []Row {
		now := trend.SampleOf(&snapshot, &in)
		return Check(noThresholds, state.PostgreSQL, []trend.Summary{trend.Between(&before, &now, 0)}, 0).Rows
	}
	isLimit := regexp.MustCompile(`Limit|Available|Free|Overflows`)
	var found []string
	var visit func(path string, v reflect.Value)
	visit = func(path string, v reflect.Value) {
		switch {
		case path == "Machine.Network": // it includes other processes, so the listen queue is listed as missing
		case v.Kind() == reflect.Pointer && v.CanSet() && v.IsNil():
			v.Set(reflect.New(v.Type().Elem()))
			visit(path, v.Elem())
		case v.Kind() == reflect.Pointer && !v.IsNil():
			visit(path, v.Elem())
		case v.Kind() == reflect.Slice && v.Len() > 0:
			visit(path, v.Index(0))
		case v.Kind() == reflect.Struct:
			for field, value := range v.Fields() {
				visit(fmt.Sprint(path, ".", field.Name), value)
			}
		case v.CanInt() && isLimit.MatchString(path):
			without := rows()
			v.SetInt(500)
			assert.False(t, slices.Equal(without, rows()), "%s is measured but not checked", path)
			found = append(found, path)
		}
	}
	visit("Usage", reflect.ValueOf(in.Usage))
	visit("Machine", reflect.ValueOf(snapshot.Machine))
	require.Contains(t, found, "Usage.Survey.Directories.AvailableBytes")
}

var noThresholds state.AlertThresholds

func TestPolicySetsTheShareOfConnections(t *testing.T) {
	points := history(trend.Step, use(state.SupplyConnections, 100, flat(70)))
	require.Empty(t, Check(noThresholds, state.PostgreSQL, points, 0).Shortages)
	require.Empty(t, Check(state.AlertThresholds{Connections: 0.75}, state.PostgreSQL, points, 0).Shortages)
	found := Check(state.AlertThresholds{Connections: 0.7}, state.PostgreSQL, points, 0).Shortages
	require.Len(t, found, 1)
	require.Equal(t, Low, found[0].Level)
}
