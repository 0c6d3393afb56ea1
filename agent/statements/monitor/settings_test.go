package monitor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/mooring-dev/mooring/agent/api/state"
)

type settings = state.StatementsPolicy

// policyWith returns a policy that omits every field but those that set changes.
func policyWith(set func(*settings)) settings {
	p := settings{
		Set: true, Top: 100, Slow: 100 * time.Millisecond, TLSTextByDefault: true,
		Omitted: state.OmittedFields{Top: true, Slow: true, Text: true, Audit: true, FoldNumberedTables: true},
	}
	set(&p)
	return p
}

func declaredWith(p settings) *state.Instance {
	return &state.Instance{Engine: state.PostgreSQL, Declared: &state.Declared{Statements: p}}
}

func TestAPolicyChangesOnlyTheFieldsThatItSets(t *testing.T) {
	flags := settings{Set: true, Top: 7, Slow: time.Second, NoText: true, TLSText: true, FoldNumberedTables: true, Audit: state.AuditWrite}
	onlySlow := policyWith(func(p *settings) {
		p.Slow = 200 * time.Millisecond
		p.Omitted.Slow = false
	})
	want := flags
	want.Slow = 200 * time.Millisecond

	for _, relaxable := range []bool{false, true} {
		flags.Relaxable = relaxable
		assert.Equal(t, want, (&Monitor{defaults: flags}).policyOf(declaredWith(onlySlow)))
	}
}

func TestTheStricterOfFlagAndPolicyWins(t *testing.T) {
	strict := settings{Set: true, NoText: true, Audit: state.AuditWrite}
	lax := settings{Set: true, TLSText: true, Audit: state.AuditDDL, FoldNumberedTables: true}
	both := state.AuditWrite | state.AuditDDL
	for name, c := range map[string]struct{ flags, policy, want settings }{
		"strict flags": {strict, lax, settings{Set: true, NoText: true, TLSText: true, Audit: both}},
		"strict policy": {
			settings{TLSTextByDefault: true, Audit: state.AuditDDL}, strict, settings{Set: true, NoText: true, Audit: both},
		},
		"--enforce-audit=false": {settings{NoText: true, Audit: state.AuditWrite, Relaxable: true}, lax, lax},
		"--tls-text=false": {
			settings{TLSTextForbidden: true, Relaxable: true}, settings{Set: true, TLSText: true}, settings{Set: true},
		},
	} {
		assert.Equal(t, c.want, (&Monitor{defaults: c.flags}).policyOf(declaredWith(c.policy)), name)
	}
}

// undeclaredIn returns a monitor and its only instance, whose pod has these policies.
func undeclaredIn(flags settings, pod state.PodPolicies, known bool) (*Monitor, *state.Instance) {
	instances := []state.Instance{{ID: "a", Engine: state.PostgreSQL}}
	mo := &Monitor{defaults: flags, Policies: func(*state.Instance) (state.PodPolicies, bool) { return pod, known }}
	mo.lookUpPolicies(instances)
	return mo, &instances[0]
}

func TestTextsAreHiddenWhileThePolicyIsUnknown(t *testing.T) {
	flags := settings{TLSTextByDefault: true, Relaxable: true}
	mo, in := undeclaredIn(flags, state.PodPolicies{}, true)
	assert.False(t, mo.policyOf(in).NoText)
	assert.True(t, mo.policyOf(in).TLSText)

	mo, in = undeclaredIn(flags, state.PodPolicies{}, false)
	assert.True(t, mo.policyOf(in).NoText)
	assert.False(t, mo.policyOf(in).TLSText)

	status := state.InstanceStatus{Instance: *in, Sessions: &state.Sessions{NoText: true}}
	mo.markUnknownPolicy(&status)
	assert.True(t, status.Sessions.PolicyUnknown)

	mo.defaults.Audit = state.AuditWrite
	p := mo.policyOf(in)
	assert.True(t, p.NoText && p.TLSText && p.Audit == state.AuditWrite, "the audit continues without texts: %+v", p)
}

func TestConflictingPoliciesApplyTheirStrictestSettings(t *testing.T) {
	cards := state.AuditRule{Name: "cards", Tables: []string{"cards"}}
	loans := state.AuditRule{Name: "cards", Tables: []string{"loans"}}
	hiding := policyWith(func(p *settings) {
		p.DigestsOff = true
		p.TLSTextByDefault = false
		p.Audit = state.AuditDDL
	})
	auditing := policyWith(func(p *settings) {
		p.TLSText = true
		p.Audit = state.AuditWrite
		p.AuditRules = state.NewAuditRules(cards)
		p.Tags.Keys = "customer"
	})
	want := settings{Set: true, NoText: true, Slow: time.Second, Audit: state.AuditDDL | state.AuditWrite, AuditRules: auditing.AuditRules}

	for _, order := range [][]settings{{hiding, auditing}, {auditing, hiding}, {auditing, hiding, auditing}} {
		mo, in := undeclaredIn(settings{TLSTextByDefault: true, Slow: time.Second}, state.PodPolicies{Statements: order}, true)
		assert.Equal(t, want, mo.policyOf(in))
	}

	rules := bothRules(state.NewAuditRules(cards), state.NewAuditRules(loans))
	loans.Name = "cards-2"
	assert.Equal(t, []state.AuditRule{cards, loans}, rules.List())
}

func TestSessionSettingsMergeByField(t *testing.T) {
	type sessions = state.SessionsPolicy
	flags := sessions{LongTransaction: time.Minute, CheckAccess: true, ExpectedUsers: "app\nbatch", ExpectedNetworks: "10.0.0.0/8"}
	resolve := func(p sessions) sessions {
		mo := &Monitor{}
		mo.ConfigureSessions(flags, nil)
		p.Set = true
		return mo.sessionsPolicyOf(&state.Instance{Declared: &state.Declared{Sessions: p}})
	}

	p := resolve(sessions{LoadMetrics: "user", LongTransactionOmitted: true})
	assert.Equal(t, time.Minute, p.LongTransaction)
	assert.True(t, p.CheckAccess)
	assert.Equal(t, flags.ExpectedUsers, p.ExpectedUsers)

	p = resolve(sessions{CheckAccess: true, ExpectedUsers: "app\neve", ExpectedNetworks: "10.2.0.0/16\n192.168.0.0/16"})
	assert.Equal(t, "app", p.ExpectedUsers)
	assert.Equal(t, "10.2.0.0/16", p.ExpectedNetworks)

	p = resolve(sessions{CheckAccess: true, ExpectedUsers: "eve", ExpectedNetworks: "192.168.0.0/16"})
	assert.Equal(t, noUser, p.ExpectedUsers)
	assert.Equal(t, noNetwork, p.ExpectedNetworks)

	conflict := []sessions{{LoadMetrics: "user\nclient"}, {LoadMetrics: "user", CheckAccess: true, LongTransaction: time.Second}}
	mo, in := undeclaredIn(settings{}, state.PodPolicies{Sessions: conflict}, true)
	assert.Equal(t, conflict[1], mo.sessionsPolicyOf(in))
}
