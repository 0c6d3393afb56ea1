package history

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/diagnosis/explain"
	"github.com/mooring-dev/mooring/agent/diagnosis/trendbook"
	"github.com/mooring-dev/mooring/cmd/test/kit/contract"
)

// In these tests, the diagnosis of a released agent has stored its results, and today's agent uses them.

func TestCompatTypedFindings(t *testing.T) {
	const name = "typed-findings"
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		n := outage(t, stateDir(t, dir, name), time.Minute)
		n.restart()
		n.writeFields(n.read().Incidents)
	}, func(t *testing.T, dir string) {
		n := newNode(t, stateDir(t, dir, name))
		incidents := n.read().Incidents
		require.Len(t, incidents, 2)
		n.requireFields(incidents)

		for _, in := range incidents {
			require.Equal(t, explain.Cause{Holder: "session", Resource: "lock"}, in.Cause)
			in.Next = ""
			in.Reword(n.Identities()[0], true)
			require.Contains(t, in.Next, "blocker", "the stored advice must still have a text")
		}
	})
}

// The fixture has no steps, because an agent would rebuild a profile that it cannot read from them.
func TestCompatProfileOfSeveralDays(t *testing.T) {
	const (
		name = "profile-days"
		days = 3
	)
	contract.Fixture(t, name, func(t *testing.T, dir string) {
		n := newNode(t, stateDir(t, dir, name))
		for i := range time.Duration(days) {
			n.now = night.Add(i * day)
			n.run(5 * time.Minute)
		}

		n.restart()
		for _, k := range []kind{secondsFile, minutesFile, stepsFile, textsFile} {
			files, err := listFiles(n.disk.dirOf(key), k)
			require.NoError(t, err)
			for _, f := range files {
				require.NoError(t, os.Remove(f.path()))
			}
		}

		stored, err := n.storedDays(key, n.now)
		require.NoError(t, err)
		n.writeFields(stored)
	}, func(t *testing.T, dir string) {
		n := newNode(t, stateDir(t, dir, name))
		n.now = night.Add(days * day)
		n.run(time.Minute)
		h, err := n.cfg.Book.HistoryWithRestored(key)
		require.NoError(t, err)
		require.Len(t, h.Days, days+1)
		n.requireFields(h.Days[:days])
		require.Equal(t, digestKeys(h.Days[days]), digestKeys(h.Days[0]), "a digest keeps its key in the profile")
	})
}

func digestKeys(d trendbook.Day) (keys []uint32) {
	for _, digest := range d.Digests {
		keys = append(keys, digest.Key)
	}
	return keys
}

// fieldsFile lists the values that a fixture has stored.
const fieldsFile = "fields.txt"

func (n *node) writeFields(stored any) {
	contract.Write(n.t, n.cfg.StateDir, fieldsFile, []byte(strings.Join(fieldLines("", reflect.ValueOf(stored)), "")))
}

// requireFields checks that loaded has each value that writeFields has listed.
func (n *node) requireFields(loaded any) {
	n.t.Helper()
	lines := fieldLines("", reflect.ValueOf(loaded))
	for line := range strings.Lines(string(contract.Read(n.t, n.cfg.StateDir, fieldsFile))) {
		if !slices.Contains(lines, line) {
			n.t.Errorf("a stored value is lost; restore the field's name and type: %s", line)
		}
	}
}
