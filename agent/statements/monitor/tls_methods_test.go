package monitor

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
	"github.com/mooring-dev/mooring/bpf/probe"
)

func TestDoctorNamesTheMethodAndWhoNeedsIt(t *testing.T) {
	checks := func(found probe.TLSText) []state.Capability {
		found.On = true
		return tlsChecks(state.StatementsPolicy{}, []state.InstanceStatus{{
			Instance:   state.Instance{Name: "cache", Engine: state.Redis},
			Statements: &state.Statements{Unread: state.Unread{Encrypted: 9}, EncryptedConnections: 1, TLSText: tlsText(found)},
		}})
	}
	inPlace := state.Capability{Name: "tls-text-method", OK: true, Detail: "in place"}
	assert.Equal(t, []state.Capability{inPlace}, checks(probe.TLSText{Method: probe.TLSInPlace}))
	assert.Equal(t, []state.Capability{{Name: inPlace.Name, OK: true, Detail: "in place and uprobes on cache, for client 10.0.0.8"}},
		checks(probe.TLSText{Method: probe.TLSInPlaceAndUprobes, NeededBy: "client 10.0.0.8"}))
	assert.Equal(t, []state.Capability{{Name: "tls-text-support", Detail: "client 10.0.0.8 is not read: why"}, inPlace},
		checks(probe.TLSText{Method: probe.TLSInPlace, NeededBy: "client 10.0.0.8", Detail: "why"}))
}
