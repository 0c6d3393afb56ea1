package policy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// podInCgroup matches a pod's UID in a cgroup path. The systemd driver writes it with underscores.
var podInCgroup = regexp.MustCompile(`.*pod([0-9a-f][0-9a-f_-]{31,35})`)

// PoliciesOf returns the settings for an instance that has no declaration. known is false if the instance runs in a
// pod about which the controller has sent nothing, or nothing valid.
func (st *Store) PoliciesOf(in *state.Instance) (policies state.PodPolicies, known bool) {
	uid := podUIDOf(in)
	if uid == "" && in.Pod == "" {
		return state.PodPolicies{}, true
	}

	p := st.active.Load()
	if p == nil {
		return state.PodPolicies{}, false
	}

	if i := slices.IndexFunc(p.Conflicts, func(c state.PodPolicies) bool { return c.PodUID == uid }); i >= 0 {
		return p.Conflicts[i], true
	}

	if i := slices.IndexFunc(p.Declared, func(d state.Declared) bool { return d.PodUID == uid }); i >= 0 {
		return forOtherServers(p.Declared[i].Statements), true
	}

	return state.PodPolicies{}, slices.Contains(p.Unmatched, uid) || slices.Contains(p.Unmatched, in.Namespace+"/"+in.Pod)
}

func podUIDOf(in *state.Instance) string {
	if in.PodUID != "" {
		return in.PodUID
	}

	match := podInCgroup.FindStringSubmatch(in.Cgroup.Path)
	if match == nil {
		return ""
	}
	return strings.ReplaceAll(match[1], "_", "-")
}

// forOtherServers makes the other servers of a declared pod hide what its policy hides.
func forOtherServers(p state.StatementsPolicy) state.PodPolicies {
	if !p.Set {
		return state.PodPolicies{}
	}

	return state.PodPolicies{Statements: []state.StatementsPolicy{{
		Set: true, NoText: p.NoText, DigestsOff: p.DigestsOff, TLSTextByDefault: p.TLSTextByDefault,
		Omitted: state.OmittedFields{Top: true, Slow: true, Text: true, Audit: true, FoldNumberedTables: true},
	}}}
}
