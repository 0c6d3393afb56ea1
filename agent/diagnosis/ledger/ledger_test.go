package ledger

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/diagnosis/period"
	"github.com/mooring-dev/mooring/agent/diagnosis/symptom"
)

// waitOn is an ongoing symptom whose kind is its account.
func waitOn(account symptom.Account, seconds float64, holds symptom.Shares) *symptom.Symptom {
	c := &period.Comparison{View: &period.View{}, Now: &period.Step{}, Before: &period.Step{}}
	return &symptom.Symptom{Comparison: c, Kind: string(account), Account: account, Loss: period.Loss{Seconds: seconds}, Holds: holds}
}

func TestCharges(t *testing.T) {
	type s = symptom.Symptom
	past := time.Unix(1, 0)
	for name, c := range map[string]struct {
		change func(work, cpu, lock *s)
		want   string
	}{
		"a chain":              {func(_, _, _ *s) {}, "map[work:10]"},
		"a minor holder":       {func(work, _, _ *s) { work.Holds["cpu"] = 0.3 }, "map[cpu:10 work:0]"},
		"two holders":          {func(work, _, _ *s) { work.Holds = symptom.Shares{"lock": 0.25} }, "map[cpu:8 work:2]"},
		"a cycle":              {func(work, _, lock *s) { lock.Holds = symptom.Shares{"work": 1} }, "map[work:10]"},
		"at another time":      {func(work, _, _ *s) { work.Run = period.Run{From: 5, To: 6} }, "map[cpu:10 work:0]"},
		"the holder has ended": {func(work, _, _ *s) { work.Until = past }, "map[cpu:10 work:0]"},
		"all have ended": {func(work, cpu, lock *s) {
			work.Until = past
			cpu.Until = past
			lock.Until = past
		}, "map[work:10]"},
		"an excused holder": {func(work, _, _ *s) { work.Excused = true }, "map[cpu:10 work:0]"},
		"of the same kind": {func(work, cpu, _ *s) {
			work.Excused = true
			cpu.Kind = work.Kind
		}, "map[work:10]"},
		"of a vague symptom": {func(work, cpu, _ *s) {
			work.Excused = true
			cpu.Vague = true
		}, "map[work:10]"},
	} {
		work := waitOn("work", 0, symptom.Shares{"cpu": 1})
		cpu := waitOn("cpu", 2, nil)
		lock := waitOn("lock", 8, nil)
		lock.Behind = symptom.Shares{"cpu": 1}
		c.change(work, cpu, lock)
		charged := map[symptom.Account]float64{}
		for _, e := range Settle([]*s{work, cpu, lock}) {
			charged[e.Account] = e.Charged.Seconds
		}
		assert.Equal(t, c.want, fmt.Sprint(charged), name)
	}
}

func TestHarmIsRelativeToAConcurrentSlowdown(t *testing.T) {
	for from, want := range []float64{0.5, 1} {
		s := waitOn("errors", 0, nil)
		s.Loss.Failures = 10
		s.Now.Length = time.Second
		s.Now.Total.Calls = 10
		s.View.Slowdown = &period.Comparison{Run: period.Run{From: from, To: 1}, Before: s.Before, Now: new(*s.Now)}
		s.View.Slowdown.Now.Total.Calls = 20
		assert.InDelta(t, want, Settle([]*symptom.Symptom{s})[0].Harm.Failed, 0)
	}
}
