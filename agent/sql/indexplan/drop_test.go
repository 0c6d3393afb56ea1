package indexplan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
)

const day = 24 * time.Hour

// These stand for the days for which an index has been idle.
const (
	inUse      = -1
	notCounted = -2
)

// uses has the indexes of one table. Each letter of a name is a key, and a digit tells twins apart.
type uses map[string]int

func keysOf(name string) string { return string(slices.DeleteFunc([]byte(name), isDigit)) }

func isDigit(b byte) bool { return b <= '9' }

func startsWith(name, other string) bool {
	keys := keysOf(other)
	return len(keysOf(name)) >= len(keys) && keysOf(name)[:len(keys)] == keys
}

func surveyOf(indexes uses) *agentpb.IndexSurvey {
	survey := &agentpb.IndexSurvey{Engine: "mysql", Version: "8.4.2", UnusedAfter: durationpb.New(30 * day)}
	for name, days := range indexes {
		x := &agentpb.SuspectIndex{Schema: "s", Table: "t", Name: name, Keys: int32(len(keysOf(name))), Uncounted: days == notCounted}
		if days >= 0 {
			x.Idle = durationpb.New(time.Duration(days) * day)
		}
		for other := range indexes {
			switch {
			case other == name || !startsWith(other, name):
			case keysOf(other) == keysOf(name):
				x.Twins = append(x.Twins, other)
			default:
				x.Extensions = append(x.Extensions, other)
			}
		}
		slices.Sort(x.Twins)
		slices.Sort(x.Extensions)

		if days == notCounted {
			survey.Uncounted = &agentpb.IndexGap{Reason: "not counted"}
		}
		switch {
		case x.Idle != nil || x.Twins != nil || x.Extensions != nil:
			survey.Suspects = append(survey.Suspects, x)
		case days == notCounted:
			survey.Unjudged = append(survey.Unjudged, indexOf(x).Hash())
		default:
			survey.Needed = append(survey.Needed, indexOf(x).Hash())
		}
	}
	return survey
}

// surveyed puts each member into a shard of its own. One without indexes cannot be read.
func surveyed(all ...uses) (members []Member) {
	for i, indexes := range all {
		m := Member{Name: fmt.Sprint("m", i), Shard: fmt.Sprint("s", i), NoSurvey: Gap{Reason: "no agent"}}
		if indexes != nil {
			m.Survey = surveyOf(indexes)
		}
		members = append(members, m)
	}
	return members
}

func names(drops []Drop) (text string) {
	for _, d := range drops {
		text += d.Name + " "
	}
	return text
}

func TestDrops(t *testing.T) {
	for name, c := range map[string]struct {
		members   []uses
		dropped   string
		undecided string
	}{
		"unused everywhere":                {[]uses{{"a": 40}, {"a": 31}}, "a ", ""},
		"used on a replica":                {[]uses{{"a": 40}, {"a": inUse}}, "", ""},
		"too early on one":                 {[]uses{{"a": 40}, {"a": 2}}, "", "a "},
		"not counted on one":               {[]uses{{"a": 40}, {"a": notCounted}}, "", "a "},
		"one cannot be read":               {[]uses{{"a": 40}, nil}, "", "a "},
		"only one shard has it":            {[]uses{{"a": 40}, {"b": inUse}}, "a ", ""},
		"nothing is counted":               {[]uses{{"a": notCounted}}, "", ""},
		"a busy prefix of an unused index": {[]uses{{"a": inUse, "ab": 40}}, "ab ", ""},
		"a busy prefix of an idle index":   {[]uses{{"a": inUse, "ab": 2}}, "", "ab "},
		"each is used on another member":   {[]uses{{"a": inUse, "ab": 40}, {"a": 40, "ab": inUse}}, "a ", ""},
		"a shard lacks the longer index":   {[]uses{{"a": inUse, "ab": inUse}, {"a": inUse}}, "", ""},
		"a duplicate, and an unread agent": {[]uses{{"a": inUse, "ab": inUse}, nil}, "", "a "},
		"the idle twin goes":               {[]uses{{"a1": 1, "a2": inUse}}, "a1 ", ""},
		"one of three twins stays":         {[]uses{{"a1": inUse, "a2": inUse, "a3": inUse}}, "a2 a3 ", ""},
		"a chain":                          {[]uses{{"a": inUse, "ab": inUse, "abc": inUse}}, "a ab ", ""},
	} {
		plan := Decide(surveyed(c.members...), nil)
		assert.Equal(t, c.dropped, names(plan.Drop), name)
		assert.Equal(t, c.undecided, names(plan.Undecided), name)
		for _, d := range plan.Undecided {
			assert.Empty(t, d.Steps(), name)
		}
	}
}

func TestWhatAMemberMayUseKeepsAnIndex(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		members := make([]uses, 1+random.IntN(3))
		for i := range members {
			members[i] = uses{}
			for _, name := range []string{"a1", "a2", "ab1", "ab2", "abc", "ac", "b"} {
				if random.IntN(8) > 0 {
					members[i][name] = []int{inUse, notCounted, 2, 40, 40}[random.IntN(5)]
				}
			}
		}

		dropped := map[string]bool{}
		for _, d := range Decide(surveyed(members...), nil).Drop {
			dropped[d.Name] = true
		}

		for _, indexes := range members {
			for name, days := range indexes {
				served := days == 40
				for other := range indexes {
					served = served || !dropped[other] && startsWith(other, name)
				}
				require.True(t, served, "%v loses %s to the drops %v", members, name, dropped)
			}
		}
	}
}

func TestADropHasItsSteps(t *testing.T) {
	labels := func(engine, version, definition string, hidden bool) (text string) {
		members := surveyed(uses{"a": 40})
		members[0].Survey.Engine = engine
		members[0].Survey.Version = version
		members[0].Survey.Suspects[0].Definition = definition
		members[0].Survey.Suspects[0].Hidden = hidden
		for _, step := range Decide(members, nil).Drop[0].Steps() {
			text += step.Label + " "
		}
		return text
	}

	assert.Equal(t, "Hide Unhide Drop Undo ", labels("mysql", "8.0.36", "create", false))
	assert.Equal(t, "Unhide Drop Undo ", labels("mariadb", "10.11.6", "create", true))
	assert.Equal(t, "Drop Undo ", labels("mysql", "5.7.44", "create", false))
	assert.Equal(t, "Drop Undo ", labels("mariadb", "10.5.9", "create", false))
	assert.Equal(t, "Save Drop ", labels("postgresql", "15.4", "", false))
}

func TestChecksShowTheDropsOfTheirMembers(t *testing.T) {
	result := func(check, member string, all ...uses) string {
		c := DecideDrops(surveyed(all...)).Check(check, []string{member})
		c.Conclude(nil)
		return fmt.Sprint(c.Result, " ", len(c.Items), " ", c.Summary)
	}

	assert.Regexp(t, "^failed 1", result(CheckUnused, "m0", uses{"a": 40}, uses{"b": inUse}))
	assert.Regexp(t, "^passed 0", result(CheckUnused, "m1", uses{"a": 40}, uses{"b": inUse}))
	assert.Equal(t, "unknown 1 m1: no agent", result(CheckUnused, "m0", uses{"a": 40}, nil))
	assert.Equal(t, "unknown 0 not counted", result(CheckUnused, "m0", uses{"a": notCounted}))
	assert.Regexp(t, "^passed 0", result(CheckUnused, "m0", uses{"a": inUse}, nil))
	assert.Equal(t, "unknown 0 m1: no agent", result(CheckDuplicate, "m1", uses{"a": inUse}, nil))
}

func TestAnExemptIndexStays(t *testing.T) {
	exemptions := []*agentpb.CheckExemption{{Check: CheckUnused, Object: "s.t.a*", Reason: "for the yearly report"}}
	plan := Decide(surveyed(uses{"a": 40, "b": 40}, uses{"c": inUse}), exemptions)
	require.Equal(t, "b ", names(plan.Drop))
	assert.Equal(t, []string{"s0"}, plan.Drop[0].Shards)
}
