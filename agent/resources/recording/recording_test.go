package recording

import (
	"io"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// fill sets everything below v. Each part stays zero with the given probability.
func fill(t *testing.T, v reflect.Value, random *rand.Rand, zero float64) {
	require.True(t, v.CanSet() && kindOf(v) != "", "a field of type %s cannot be recorded", v.Type())
	n := 1 + random.IntN(2)
	switch kind := kindOf(v); {
	case random.Float64() < zero:
	case v.CanInt():
		v.SetInt(int64(random.Uint64()))
	case v.CanUint():
		v.SetUint(random.Uint64())
	case v.CanFloat():
		v.SetFloat(float64(random.Int32()) / 8)
	case kind == kindBool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString(strconv.Itoa(n))
	case kind == kindText:
		v.Set(reflect.ValueOf(netip.AddrFrom4([4]byte{10, 0, 0, byte(n)})))
	case kind == kindTime:
		v.Set(reflect.ValueOf(time.Unix(0, random.Int64()).UTC()))
	case kind == kindStruct:
		for i := range v.NumField() {
			fill(t, v.Field(i), random, zero)
		}
	default:
		for _, element := range allocate(v, n) {
			fill(t, element, random, zero)
			if kind == kindMap {
				key := reflect.New(v.Type().Key()).Elem()
				fill(t, key, random, zero)
				v.SetMapIndex(key, element)
			}
		}
	}
}

func TestEveryFieldIsRecorded(t *testing.T) {
	ticks := make([]Tick, 20)
	random := rand.New(rand.NewPCG(1, 2))
	for i, v := range valuesOf(ticks) {
		fill(t, v, random, float64(i%4)/10)
	}
	read := make([]Tick, len(ticks))
	require.NoError(t, encode(valuesOf(ticks)).decode(valuesOf(read)))
	require.Equal(t, ticks, read)
}

func decodeAs[T any](c *column) (T, error) {
	rows := make([]T, 1)
	err := c.decode(valuesOf(rows))
	return rows[0], err
}

func TestChangedFieldsLoseNoDataSilently(t *testing.T) {
	type added struct{ Rows, Errors, Calls int }
	type renamed struct{ Count, Rows int }
	type removed struct{ Rows int }
	type retyped struct{ Calls, Rows float64 }
	stored := encode(valuesOf([]struct{ Calls, Rows int }{{1, 2}}))

	withMore, err := decodeAs[added](stored)
	require.NoError(t, err)
	require.Equal(t, added{Calls: 1, Rows: 2}, withMore)
	_, err = decodeAs[retyped](stored)
	require.ErrorContains(t, err, "a recorded int does not fit float64")
	_, err = decodeAs[renamed](stored)
	require.ErrorContains(t, err, "recording.renamed.Calls does not exist")

	original := formerFields
	defer func() { formerFields = original }()
	formerFields = map[string]string{"recording.renamed.Calls": "Count", "recording.removed.Calls": ""}
	withNewName, err := decodeAs[renamed](stored)
	require.NoError(t, err)
	require.Equal(t, renamed{Count: 1, Rows: 2}, withNewName)
	withFewer, err := decodeAs[removed](stored)
	require.NoError(t, err)
	require.Equal(t, removed{Rows: 2}, withFewer)
}

func TestImportJoinsTheCapturesOfKilledAgents(t *testing.T) {
	stateDir := t.TempDir()
	for start := range int64(2) {
		ticks := NewCapture[Tick](stateDir)
		steps := NewCapture[Step](stateDir)
		for second := range int64(2) {
			tick := Tick{First: second == 0}
			tick.Snapshot.Time = time.Unix(1+10*start+second, 0)
			ticks.Add(tick)
			if tick.First {
				steps.Add(Step{Time: tick.Snapshot.Time})
			}
		}
	}
	name := filepath.Join(stateDir, "recording")
	require.ErrorContains(t, Import(stateDir, name), "has no capture")
	require.NoError(t, Import(filepath.Join(stateDir, "capture"), name))
	ticks, err := Read[Tick](name)
	require.NoError(t, err)
	require.Equal(t, []int64{1, 2, 11, 12}, each(ticks, func(t Tick) int64 { return t.Snapshot.Time.Unix() }))
	require.Equal(t, []bool{true, false, true, false}, each(ticks, func(t Tick) bool { return t.Step != nil }))

	require.NoError(t, os.Truncate(name, 50))
	_, err = Read[Tick](name)
	require.ErrorIs(t, err, io.ErrUnexpectedEOF, "only a capture may be incomplete")
}
