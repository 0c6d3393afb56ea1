package monitor

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/agent/statements/record"
	"github.com/mooring-dev/mooring/bpf/probe"
)

func TestTLSTextStates(t *testing.T) {
	require.Equal(t, &state.TLSText{State: state.TLSTextOn, Detail: "libssl.so.3"}, tlsText(probe.TLSText{On: true, Detail: "libssl.so.3"}))
	require.Equal(t, &state.TLSText{State: state.TLSTextUnsupported, Detail: "a; b"}, tlsText(probe.TLSText{Detail: "a\nb"}))
	require.Equal(t, &state.TLSText{
		State: state.TLSTextSampled, Share: 0.25,
		Detail: "the probes on libssl.so.3 need more than 5% of a CPU, so they read text only in time slices",
	}, tlsText(probe.TLSText{On: true, Detail: "libssl.so.3", Share: 0.25}))
}

func TestAuditGaps(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(1000+int64(second), 0) }
	pause := func(since, until int) probe.TLSPause { return probe.TLSPause{Since: at(since), Until: at(until)} }
	pausedSince := func(since int) probe.TLSPause { return probe.TLSPause{Since: at(since)} }
	// tick is an instance's status at one time. The state "" means that tlsText is not set.
	type tick struct {
		second      int
		state       string
		connections int
		requests    uint64
		pauses      []probe.TLSPause
		noAudit     bool
	}
	const (
		on          = state.TLSTextOn
		sampled     = state.TLSTextSampled
		unsupported = state.TLSTextUnsupported
	)
	for name, c := range map[string]struct {
		ticks []tick
		want  []string
	}{
		"text is read":       {[]tick{{state: on, connections: 1}, {second: 100, state: on, connections: 1}}, nil},
		"no client uses TLS": {[]tick{{}, {second: 100}, {second: 200, state: unsupported}}, nil},
		"no audit": {[]tick{
			{noAudit: true, connections: 1}, {second: 100, noAudit: true, state: sampled, pauses: []probe.TLSPause{pause(1, 11)}},
		}, nil},
		"each pause is recorded once": {[]tick{
			{state: on},
			{second: 5, state: sampled, pauses: []probe.TLSPause{pausedSince(1)}},
			{second: 30, state: sampled, pauses: []probe.TLSPause{pause(1, 11), pause(12, 22), pausedSince(23)}},
			{second: 35, state: sampled, pauses: []probe.TLSPause{pause(1, 11), pause(12, 22), pause(23, 33)}},
			{second: 50, state: on, pauses: []probe.TLSPause{pause(1, 11), pause(12, 22), pause(23, 33)}},
		}, []string{"sampled 1-11", "sampled 12-22", "sampled 23-33"}},
		"pauses before the audit are left out": {[]tick{
			{second: 15, state: sampled, pauses: []probe.TLSPause{pause(1, 11), pausedSince(12)}},
			{second: 25, state: sampled, pauses: []probe.TLSPause{pause(1, 11), pause(12, 22)}},
		}, []string{"sampled 15-22"}},
		"probes fail to resume": {[]tick{
			{state: on}, {second: 70, state: unsupported, connections: 1, pauses: []probe.TLSPause{pausedSince(1)}},
		}, []string{"sampled 1-70 ongoing"}},
		"a long gap is recorded while it lasts": {[]tick{
			{connections: 1}, {second: 30, connections: 1}, {second: 60, connections: 1},
			{second: 65, state: unsupported, connections: 1}, {second: 70, state: on, connections: 1},
		}, []string{"disabled 0-60 ongoing", "disabled 0-65", "unsupported 65-70"}},
		"short connections make one gap": {[]tick{
			{}, {second: 5}, {second: 10, requests: 1}, {second: 15, requests: 1}, {second: 20, requests: 2},
			{second: 75, requests: 2}, {second: 80, requests: 2},
		}, []string{"disabled 5-20"}},
		"the audit ends": {[]tick{
			{connections: 1}, {second: 5, connections: 1}, {second: 10, connections: 1, noAudit: true},
		}, []string{"disabled 0-5"}},
	} {
		t.Run(name, func(t *testing.T) {
			mo := newMonitor(t)
			mo.records.Recorder().Watch(map[string]record.Origin{"a": {}})
			sub, cancel := mo.records.Recorder().Subscribe("a", []string{record.KindGap})
			defer cancel()
			for _, k := range c.ticks {
				in := &state.InstanceStatus{
					Instance:   state.Instance{ID: "a"},
					Operations: []state.Operation{{Name: "tls", Count: k.requests}, {Name: "select", Count: uint64(k.second)}},
					Statements: &state.Statements{EncryptedConnections: k.connections},
				}
				if k.state != "" {
					in.Statements.TLSText = &state.TLSText{State: k.state}
				}

				mo.defaults.Audit = state.AuditDDL
				if k.noAudit {
					mo.defaults.Audit = 0
				}

				mo.recordGaps(in, k.pauses, at(k.second))
			}
			var got []string
			for len(sub.C) > 0 {
				g := <-sub.C
				text := fmt.Sprintf("%s %v-%v", g.Reason, g.Since.Sub(at(0)).Seconds(), g.Time.Sub(at(0)).Seconds())
				if g.Ongoing {
					text += " ongoing"
				}
				got = append(got, text)
			}
			require.Equal(t, c.want, got)
		})
	}
}
