package history

import (
	"encoding"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/trend"
	"github.com/mooring-dev/mooring/agent/diagnosis/incidents"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

func TestCompatHistory(t *testing.T) {
	contract.Fixture(t, Dir, func(t *testing.T, dir string) {
		outage(t, dir, time.Minute)
	}, func(t *testing.T, dir string) {
		n := newNode(t, dir)
		n.requireOutage()
		stored := n.read().covered()

		// After an upgrade, two releases share a file, which is later merged.
		n.now = night.Add(30 * time.Minute)
		n.run(time.Minute + time.Second)
		n.restart()
		require.Equal(t, stored+time.Minute, n.read().covered())
		n.wait(2 * day)
		require.Equal(t, stored+time.Minute, n.read().covered())
		n.requireOutage()
	})
}

func TestCompatMergedHistory(t *testing.T) {
	const name = "merged"
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		n := outage(t, stateDir(t, dir, name), coarseStep)
		n.restart()
		n.wait(2 * day)
	}, func(t *testing.T, dir string) {
		n := newNode(t, stateDir(t, dir, name))
		n.requireOutage()
		require.Equal(t, coarseStep, n.read().Points[0].Length)
	})
}

// Format 1 can also have this compression.
func TestCompatHistoryInS2(t *testing.T) {
	newNode(t, contract.Copy(t, "testdata/s2")).requireOutage()
}

// storedTypes has each type that the history encodes.
type storedTypes struct {
	Identity trendbook.Identity
	Step     trend.Summary
	Incident incidents.Incident
}

// Both gob and JSON skip a field whose name they do not know, so renaming one loses data without an error.
func TestCompatEveryStoredField(t *testing.T) {
	const name = "filled"
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		n := newNode(t, stateDir(t, dir, name))
		all := contract.Filled[storedTypes]()
		all.Incident.Latest = time.Time{} // only an open incident uses it, and it is not stored
		n.writeFields(all)
		b := batch{dir: n.disk.dirOf(all.Identity.Key), files: map[file]records{}}
		require.NoError(t, b.addStep(&n.encoder, all.Step, nil))
		require.NoError(t, b.addIncident(all.Incident))
		require.NoError(t, n.commit(all.Identity, b))
	}, func(t *testing.T, dir string) {
		n := newNode(t, stateDir(t, dir, name))
		require.Len(t, n.Identities(), 1)
		identity := n.Identities()[0]
		q := Query{Identity: identity, From: contract.Time.Add(-time.Hour), To: contract.Time.Add(time.Hour)}
		q.NoText = false
		p, err := n.Read(t.Context(), q)
		require.NoError(t, err, "a stored field has another type, or an array another length")
		require.Len(t, p.Points, 1)
		require.Len(t, p.Incidents, 1)
		n.requireFields(storedTypes{identity, p.Points[0], p.Incidents[0]})
	})
}

// fieldLines returns the path, type and value of each exported field in v. An embedded struct is part of the path,
// as it is for gob. The type matters even where the encodings are equal, because a time.Duration has a unit.
func fieldLines(path string, v reflect.Value) (lines []string) {
	v = reflect.Indirect(v)
	if !v.IsValid() {
		return nil
	}

	switch value := v.Interface().(type) {
	case time.Time:
		return []string{fmt.Sprintln(path, "time", value.UTC())}
	case time.Duration:
		return []string{fmt.Sprintln(path, "duration", value)}
	case encoding.BinaryMarshaler:
		return []string{fmt.Sprintln(path, v.Type(), value)}
	}

	switch v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				lines = append(lines, fieldLines(path+"."+field.Name, value)...)
			}
		}
	case reflect.Slice, reflect.Array, reflect.Map:
		for key, item := range v.Seq2() {
			lines = append(lines, fieldLines(fmt.Sprintf("%s[%#v]", path, key), item)...)
		}
	default:
		lines = append(lines, fmt.Sprintf("%s %s %#v\n", path, v.Kind(), v))
	}
	return lines
}

func stateDir(t *testing.T, parent, name string) string {
	dir := filepath.Join(parent, name)
	require.NoError(t, os.MkdirAll(dir, 0o755))
	return dir
}

// The expected values are what the release itself read from these files.
func TestCompatHistoryOfARealNode(t *testing.T) {
	require.ElementsMatch(t, []string{
		"default/orders-0/main: 13 steps, 2m9.905670433s, 743 calls, 3 errors",
		"default/orders-0/main: 3 statements blocked on a lock held by a session that is idle in transaction for 21.000686196s",
		"default/orders-1/main: 13 steps, 2m9.905670433s, 1271 calls, 0 errors",
		"default/orders-2/main: 13 steps, 2m9.905670433s, 24 calls, 0 errors",
	}, summarize(t, "release-v0.8.0", time.Date(2027, time.January, 5, 17, 50, 0, 0, time.UTC)))

	require.ElementsMatch(t, []string{
		"default/orders-0/main: 33 steps, 7m19.931791572s, 1507 calls, 0 errors",
		"default/orders-1/main: 33 steps, 7m20.127136028s, 1 calls, 0 errors",
	}, summarize(t, "release-v0.9.0", time.Date(2027, time.January, 10, 8, 32, 0, 0, time.UTC)))
}

// summarize describes ten minutes of each instance of a release's node.
func summarize(t *testing.T, release string, from time.Time) (got []string) {
	n := newNode(t, contract.Copy(t, "../../daemon/testdata/"+release+"/cluster"))
	for _, identity := range n.Identities() {
		p, err := n.Read(t.Context(), Query{Identity: identity, From: from, To: from.Add(10 * time.Minute), Past: true})
		require.NoError(t, err)

		sum := trend.Merge(p.Points, 0)
		got = append(got, fmt.Sprintf("%s: %d steps, %v, %d calls, %d errors", identity.ID, len(p.Points), sum.Length,
			sum.Total.Calls, sum.Total.Errors))
		for _, in := range p.Incidents {
			got = append(got, fmt.Sprintf("%s: %s for %v", identity.ID, in.Title, in.Until.Sub(in.Since)))
		}
	}
	return got
}
