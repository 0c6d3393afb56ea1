package rpc

import (
	"errors"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/agent/api/state"
)

// conflictsOf omits a pod with invalid settings, whose policy is then unknown.
func conflictsOf(p *agentpb.Policy) (all []state.PodPolicies) {
	for _, c := range p.GetConflicts() {
		pod, err := podPoliciesOf(c)
		if err == nil {
			all = append(all, pod)
		}
	}
	return all
}

func podPoliciesOf(c *agentpb.PodPolicies) (state.PodPolicies, error) {
	pod := state.PodPolicies{PodUID: c.GetPodUid()}

	var errs []error
	for _, p := range c.GetStatements() {
		statements, err := statementsOf(p)
		errs = append(errs, err)
		pod.Statements = append(pod.Statements, statements)
	}

	for _, p := range c.GetSessions() {
		sessions, err := sessionsPolicyOf(p)
		errs = append(errs, err)
		pod.Sessions = append(pod.Sessions, sessions)
	}

	return pod, errors.Join(errs...)
}
