package monitor

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/digest"
	"github.com/mooring-dev/mooring/bpf/probe"
	"github.com/mooring-dev/mooring/cmd/test/kit/marked"
)

// published returns everything that leaves the package about the text with a hash.
func (k *keeping) published(hash uint64) string {
	digests, err := k.digests.Tick()
	require.NoError(k.t, err)
	number := k.mapped[hash].number
	saved, _ := k.digests.Keep("a", number, 0)
	access, _ := k.re.rules.take("a")
	running := oldestRunning(k.digests, "a", []probe.RunningStatement{{Hash: hash}})
	steps := k.digests.Templates("a", []digest.Transactions{{
		Template: state.Template{Calls: 1, Steps: make([]state.TemplateStep, 1)}, Numbers: []uint32{number},
	}})

	out, err := json.Marshal([]any{digests, saved, access, running, steps, k.kept})
	require.NoError(k.t, err)
	for _, r := range k.kept {
		out = append(out, r.Tables...)
	}
	return strings.ToLower(string(out))
}

func TestNoValueIsPublished(t *testing.T) {
	for engine, codes := range map[state.Engine][]string{
		state.PostgreSQL: {"42601", "42703", "42P01", "42883", "22021", "25P02"},
		state.OpenGauss:  {"42601", "42703"},
		state.MySQL:      {"1064", "1054", "1146", "1305"},
	} {
		random := rand.New(rand.NewPCG(126, uint64(len(codes))))
		k := newKeepingOf(t, engine)
		k.server.Top = digest.DefaultTop
		for range 1500 {
			s := marked.Random(random, engine.Wire() == state.WirePostgreSQL, "zqmark")
			k.kept = nil
			require.NoError(t, k.digests.Watch(nil))
			k.watch(state.AuditRule{Name: "all", Tables: []string{"*"}, Access: allAccess, Alert: true})

			result := probe.Record{ID: "a", Hash: 1, Uncounted: true, Slow: true, Connection: 1, Client: testClient(1)}
			text := s.Valid
			switch outcome := random.IntN(4); {
			case outcome == 0:
			case outcome == 1 && s.Operand: // the server has not answered
				text = s.Damaged
				result.Aborted = true
			default:
				text = s.Damaged
				result.Error = true
				result.Failed = true
				result.Code = codes[random.IntN(len(codes))]
			}

			k.Text(&probe.Text{ID: "a", Hash: 1, Text: []byte(text), Sender: 1})
			digests, err := k.digests.Tick()
			require.NoError(t, err)
			require.NotContains(t, fmt.Sprint(digests, k.digests.Describe("a", 0, 1).Text), "zqmark", "before the result of %s", text)

			k.Record(&result)
			require.NotEmpty(t, k.kept, text)
			require.NotContains(t, k.published(1), "zqmark", "%s: %s, code %q", engine, text, result.Code)
		}
	}
}

func TestATextIsShownAsFarAsTheServerHasAcceptedIt(t *testing.T) {
	const (
		text    = `UPDATE item SET price = cost WHERE id = 1`
		outline = "update …"
		guarded = "update item set price = …"
		whole   = "update item set price = cost where id = ?"
	)
	for name, c := range map[string]struct {
		results []probe.Record
		want    string
	}{
		"no result":                  {nil, outline},
		"success":                    {[]probe.Record{{}}, whole},
		"unknown column":             {[]probe.Record{{Error: true, Code: "42703"}}, outline},
		"in a failed transaction":    {[]probe.Record{{Error: true, Code: "25P02"}}, outline},
		"lock timeout":               {[]probe.Record{{Error: true, Code: "55P03"}}, guarded},
		"abandoned":                  {[]probe.Record{{Abandoned: true}}, guarded},
		"unique violation":           {[]probe.Record{{Error: true, Code: "23505"}}, whole},
		"error of another statement": {[]probe.Record{{Error: true, Code: "23505", Statements: 2}}, guarded},
		"member of a batch":          {[]probe.Record{{Batched: true}}, outline},
		"column dropped later":       {[]probe.Record{{}, {Error: true, Code: "42703"}}, whole},
		"column added later":         {[]probe.Record{{Error: true, Code: "42703"}, {}}, whole},
		"rejected, then canceled":    {[]probe.Record{{Error: true, Code: "42703"}, {Error: true, Code: "57014"}}, outline},
	} {
		k := newKeeping(t)
		k.Text(&probe.Text{ID: "a", Hash: 1, Text: []byte(text)})
		for _, r := range c.results {
			r.ID = "a"
			r.Hash = 1
			r.Uncounted = true
			k.Record(&r)
		}
		require.Equal(t, c.want, k.digests.Describe("a", 0, 1).Text, name)
	}
}

// counting is a kernel whose counters a test sets.
type counting struct {
	digest.Kernel
	counts []digest.Counts
}

func (c *counting) Digests(string) ([]digest.Counts, error) { return c.counts, nil }

func TestTheKernelsCountersAcceptABatchAndItsMembers(t *testing.T) {
	k := newKeeping(t)
	kernel := &counting{Kernel: k.Kernel}
	k.Kernel = kernel
	k.Text(&probe.Text{ID: "a", Hash: 1, Text: []byte("SELECT a FROM t")})
	k.Text(&probe.Text{ID: "a", Hash: 2, Text: []byte("SELECT b FROM t; DELETE FROM u")})
	k.Text(&probe.Text{ID: "a", Hash: 3, Members: []probe.BatchMember{{Hash: 1}, {Hash: 2}}})
	after := func(calls, errors uint64) []string {
		kernel.counts = []digest.Counts{{Number: k.mapped[3].number, Errors: errors, Sum: time.Second, Native: map[int]uint64{0: calls}}}
		_, err := k.digests.Tick()
		require.NoError(t, err)
		return []string{k.digests.Describe("a", 0, 1).Text, k.digests.Describe("a", 0, 3).Text}
	}

	require.Equal(t, []string{"select …", "batch: select …; select …"}, after(5, 1), "five calls can share one error")
	require.Equal(t, []string{"select a from t", "batch: select a from t; select b from t; delete from u"}, after(6, 1))
}

func TestARecordHasTheTablesThatCannotBeValues(t *testing.T) {
	recordAfter := func(code string, noText bool) string {
		k := newKeeping(t)
		k.server.NoText = noText
		k.watch(state.AuditRule{Name: "all", Tables: []string{"*"}, Access: allAccess})

		k.Text(&probe.Text{ID: "a", Hash: 1, Text: []byte("UPDATE item SET price = cost WHERE id = 1")})
		k.Record(&probe.Record{
			ID: "a", Hash: 1, Uncounted: true, Slow: true, Error: true, Failed: true, Code: code, Connection: 1, Client: testClient(1),
		})
		require.NotEmpty(t, k.kept)
		return string(k.kept[0].Tables)
	}

	const (
		canceled      = "57014"
		unknownColumn = "42703"
		invalidSyntax = "42601"
	)
	require.Contains(t, recordAfter(canceled, false), "item")
	require.Empty(t, recordAfter(canceled, true))
	require.Contains(t, recordAfter(unknownColumn, false), "item")
	require.Empty(t, recordAfter(unknownColumn, true))
	require.Empty(t, recordAfter(invalidSyntax, false))
}
