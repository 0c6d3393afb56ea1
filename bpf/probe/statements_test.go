package probe

import (
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/cilium/ebpf"
	"github.com/stretchr/testify/require"
)

func TestStatementObjects(t *testing.T) {
	core, err := loadQueryCore()
	require.NoError(t, err)
	legacy, err := loadQueryLegacy()
	require.NoError(t, err)
	socket, err := loadQuerySocket()
	require.NoError(t, err)

	t.Run("shared structures are as large in Go as in the kernel", func(t *testing.T) {
		sizes := map[string][2]uintptr{
			"settings":    {4, unsafe.Sizeof(queryCoreQuerySettings{})},
			"cgroups":     {8, unsafe.Sizeof(queryCoreServer{})},
			"pids":        {4, unsafe.Sizeof(queryCoreServer{})},
			"ports":       {unsafe.Sizeof(queryCorePortKey{}), 1},
			"connections": {8, unsafe.Sizeof(queryCoreConnection{})},
			"blank":       {4, unsafe.Sizeof(queryCoreOperationValue{})},
			"texts":       {unsafe.Sizeof(queryCoreTextKey{}), unsafe.Sizeof(queryCoreTextValue{})},
			"digests":     {unsafe.Sizeof(queryCoreDigestKey{}), unsafe.Sizeof(queryCoreDigestValue{})},
			"errors":      {unsafe.Sizeof(queryCoreErrorKey{}), 8},
			"rules":       {4, unsafe.Sizeof(queryCoreServerRules{})},
			"traffic":     {4, unsafe.Sizeof(queryCoreServerTraffic{})},
			"totals":      {4, 4},
		}
		for name, size := range sizes {
			for _, spec := range []*ebpf.CollectionSpec{core, legacy, socket} {
				require.Contains(t, spec.Maps, name)
				require.EqualValues(t, size[0], spec.Maps[name].KeySize, name)
				require.EqualValues(t, size[1], spec.Maps[name].ValueSize, name)
			}
		}
	})
	t.Run("names fit into the kernel's", func(t *testing.T) {
		for _, spec := range []*ebpf.CollectionSpec{core, legacy, socket} {
			for name := range spec.Programs {
				require.LessOrEqual(t, len(name), 15, name)
				require.True(t, strings.HasPrefix(name, "on_"), name)
			}
			for name := range spec.Maps {
				require.LessOrEqual(t, len(name), 15, name)
			}
		}
	})
	t.Run("every hook has a program", func(t *testing.T) {
		programs := append(slices.Collect(maps.Values(schedHooks())), slices.Collect(maps.Values(stepPrograms()))...)
		programs = append(programs, repeatHook, waitHook)
		require.ElementsMatch(t, slices.Collect(maps.Keys(legacy.Programs)), programs)
	})
	t.Run("every number has a name", func(t *testing.T) {
		require.Len(t, queryCoreServerTraffic{}.Lost, len(lossNames()))
		require.Equal(t, "auth tls", operationName(operationAuth)+" "+operationName(operationTLS))
		require.LessOrEqual(t, len(operationNames()), 20)
		require.Len(t, places(), 218+len(ClassicBounds()))
	})
}

func TestOpenStatementsRefusesAnUnknownMode(t *testing.T) {
	_, err := OpenStatementsFor("kprobe", CapacityFor(0))
	require.ErrorContains(t, err, `mode "kprobe"`)
}

func TestClassicBoundsRise(t *testing.T) {
	bounds := ClassicBounds()
	require.Equal(t, 50*time.Microsecond, bounds[0])
	for i := range bounds[1:] {
		require.Less(t, bounds[i], bounds[i+1])
	}
}

func TestOperation(t *testing.T) {
	v := queryCoreOperationValue{Blocked: 5, More: 9}
	v.Stripes[0].In = 2
	v.Stripes[7].In = 4
	v.Stripes[1].Out = 7
	v.Stripes[2].Rows = 8
	v.Stripes[3].WholeSum = 7_000_000
	v.PartsSum = 11
	v.FirstSum = 10
	v.Buckets[0] = 2
	v.Buckets[len(v.Buckets)-1] = 1
	v.First[0] = 2
	v.First[40] = 2
	v.First[55] = 4
	op := operation(&v)
	require.Equal(t, Distribution{Count: 8, SumNanoseconds: 7_000_010, Native: map[int]uint64{-40: 2, 0: 2, 15: 4}}, op.FirstByte)
	require.Equal(t, []uint64{5, 6, 7, 8, 12}, []uint64{op.BlockedNanoseconds, op.RequestBytes, op.ResponseBytes, op.Rows, op.Statements})
	require.EqualValues(t, 3, op.Count)
	require.EqualValues(t, 7_000_011, op.SumNanoseconds)
	require.Equal(t, map[int]uint64{-160: 2, 57: 1}, op.Native)
	require.Equal(t, []uint64{2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}, op.Classic)
}

// TestPlaces looks at both sides of every bound of a histogram's two kinds.
func TestPlaces(t *testing.T) {
	bounds := ClassicBounds()
	check := func(ns int64) {
		native := min(max(int(math.Ceil(8*math.Log2(float64(ns)/1e9))), NativeLowest), 57) - NativeLowest
		classic, _ := slices.BinarySearch(bounds, time.Duration(ns))
		require.Equal(t, place{native, classic}, places()[native+classic], "%d ns", ns)
	}
	for _, bound := range bounds {
		check(int64(bound))
		check(int64(bound) + 1)
	}

	for i := NativeLowest; i < 57; i++ {
		bound := int64(math.Exp2(float64(i)/8) * 1e9)
		check(bound)
		check(bound + 1)
	}
}

func TestServerPollingItsClientCountsAsBusy(t *testing.T) {
	asking := &queryCoreConnection{Protocol: uint8(ProtocolMySQL), Phase: phaseRequest, Started: 1, WaitingSince: 2}
	for polls, want := range map[bool]int{false: 0, true: 1} {
		var o Open
		o.add(asking, 3, polls)
		require.Equal(t, want, o.InFlight)
	}
}
