package screen

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/resources/profile"
)

// office is a week that is busy on working days, of which Sunday is not known yet.
func office() *agentpb.ProfileReply {
	r := &agentpb.ProfileReply{Instance: "shop/orders-0/pg", Engine: "postgresql", CpuMillicores: 4000, MemoryLimitBytes: 16 << 30}
	for res, one := range map[profile.Resource]float64{
		profile.CPU:        3200,
		profile.Memory:     6 << 30,
		profile.WorkingSet: 12 << 30,
		profile.IO:         90 << 20,
		profile.Statements: 4100,
	} {
		x := &agentpb.ProfiledResource{Name: res.String(), KnownHours: 144}
		for h := range profile.Hours {
			day := h / 24
			hour := h % 24
			share := 0.05
			if day < 5 {
				share = 0.1 + 0.9*math.Exp(-math.Pow(float64(hour-11), 2)/18)*(1-0.05*math.Abs(float64(day-1)))
			}
			x.Hours = append(x.Hours,
				&agentpb.ProfiledHour{Known: day < 6, Minutes: 60, P50: one * share * 0.7, P95: one * share, Max: one * share * 1.1})
		}
		r.Resources = append(r.Resources, x)
	}

	order := func(x *agentpb.ProfiledResource) int {
		return strings.Index("cpu memory working-set io statements", x.GetName())
	}
	for i := range r.Resources {
		for j := range r.Resources[:i] {
			if order(r.Resources[i]) < order(r.Resources[j]) {
				r.Resources[i], r.Resources[j] = r.Resources[j], r.Resources[i]
			}
		}
	}
	return r
}

func TestWeekMatchesGoldenFile(t *testing.T) {
	for _, resource := range []string{"cpu", "statements"} {
		var b bytes.Buffer
		require.NoError(t, WriteWeek(&b, office(), resource))
		golden(t, "week-"+resource+".txt", b.String())
	}
	require.ErrorContains(t, WriteWeek(new(bytes.Buffer), office(), "luck"), `"luck"`)
}

func TestAWeekOfWhichNothingIsKnownIsDrawnToo(t *testing.T) {
	r := &agentpb.ProfileReply{
		Instance:  "a\x1b[31mb",
		Resources: []*agentpb.ProfiledResource{{Name: "cpu"}, {Name: "io", Hours: office().Resources[0].Hours[:3]}},
	}
	var b bytes.Buffer
	require.NoError(t, WriteWeek(&b, r, "cpu"))
	require.Contains(t, b.String(), "Sun  "+strings.Repeat(string(unknownHour), 48)+"\n")
	require.NotContains(t, b.String(), "\x1b")
	require.NoError(t, WriteWeek(&b, r, "io"))
}

func TestAdviceMatchesGoldenFile(t *testing.T) {
	r := &agentpb.AdviseReply{
		Advice: []*agentpb.Advice{
			{
				Instance: "shop/orders-0/pg",
				Kind:     "raise",
				Resource: "cpu",
				Limit:    4000,
				Proposed: 5000,
				Evidence: []string{
					"Monday 09:00 UTC is its busiest hour: 95 % of its minutes need at most 3.9 CPUs of 4 CPUs",
					"3.9 CPUs and a margin of 25 % is 5 CPUs",
				},
			},
			{
				Instance: "shop/reports-0/pg",
				Kind:     "lower",
				Resource: "memory",
				Limit:    16 << 30,
				Proposed: 5 << 30,
				Evidence: []string{"its working set, file pages among it, was never above 4096 MiB of 16.0 GiB"},
			},
			{
				Instance:   "shop/orders-0/pg",
				Kind:       "partner",
				Resource:   "cpu",
				Partner:    "shop/reports-0/pg",
				Complement: 0.41,
				Evidence:   []string{"together they need at most 3.2 CPUs"},
			},
		},
		Together: &agentpb.NeedTogether{Instances: 3, CpuMillicores: 5200, Hour: 34, PeaksMillicores: 8100},
		Young:    []*agentpb.YoungProfile{{Instance: "shop/new-0/pg", KnownHours: 30}},
	}
	var b bytes.Buffer
	require.NoError(t, WriteAdvice(&b, r, 80))
	golden(t, "advice.txt", b.String())
	b.Reset()
	require.NoError(t, WriteAdvice(&b, &agentpb.AdviseReply{}, 80))
	require.Contains(t, b.String(), "No recommendations")
}
