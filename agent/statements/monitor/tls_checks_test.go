package monitor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
)

func TestTLSTextFollowsTheInstallationUnlessAPolicySetsIt(t *testing.T) {
	type policy = state.StatementsPolicy
	byDefault := policy{TLSTextByDefault: true}
	omitted := policy{Set: true, TLSTextByDefault: true}
	for name, c := range map[string]struct {
		node, declared policy
		want           bool
	}{
		"new, without spec.statements": {byDefault, policy{}, true},
		"new, tlsText omitted":         {byDefault, omitted, true},
		"new, tlsText false":           {byDefault, policy{Set: true}, false},
		"upgraded":                     {policy{}, omitted, false},
		"upgraded with --tls-text":     {policy{TLSText: true}, omitted, true},
		"an enforced audit": {
			policy{TLSTextByDefault: true, KeepAgentAudit: true, Audit: state.AuditDDL}, policy{Set: true}, true,
		},
	} {
		in := &state.Instance{Engine: state.MySQL, Declared: &state.Declared{Statements: c.declared}}
		assert.Equal(t, c.want, (&Monitor{defaults: c.node}).policyOf(in).TLSText, name)
	}

	assert.False(t, (&Monitor{defaults: byDefault}).policyOf(&state.Instance{Engine: state.FerretDB}).TLSText)
	for _, e := range []state.Engine{state.TiDB, state.MongoDB, state.Mongos} {
		assert.True(t, (&Monitor{defaults: byDefault}).policyOf(&state.Instance{Engine: e}).TLSText, e)
	}
}

func TestDoctorSaysWhatTLSHides(t *testing.T) {
	check := func(e state.Engine, encrypted uint64, text *state.TLSText) string {
		return fmt.Sprint(tlsChecks(state.StatementsPolicy{}, []state.InstanceStatus{{
			Instance:   state.Instance{Engine: e},
			Statements: &state.Statements{Unread: state.Unread{Encrypted: encrypted}, TLSText: text},
		}}))
	}
	assert.Equal(t, "[]", check(state.MySQL, 0, nil))
	assert.Equal(t, "[]", check(state.MySQL, 5, &state.TLSText{State: state.TLSTextOn}))
	assert.Contains(t, check(state.MySQL, 5, nil), "install --tls-text")
	assert.Contains(t, check(state.MySQL, 5, &state.TLSText{State: state.TLSTextUnsupported, Detail: "why"}), "why")
	assert.Equal(t, "[{tls-text-support false the TLS of ferretdb cannot be read}]", check(state.FerretDB, 5, nil))
}
