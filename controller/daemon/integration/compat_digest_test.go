package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/mooring-dev/mooring/agent/api/agentpb"
	"github.com/mooring-dev/mooring/controller/api/v1alpha1"
)

// These are the digests that v0.9.0 has sent to the nodes n0 to n2: with all of stagedSettings, and with none yet.
var (
	releasedDigests = []string{"16e24068f80b28dca43c48bc51e30cd9", "613f095a8ca037dace14b5262a7e3f98", "5ac86629c870cc6b4568b345e808fd70"}
	heldDigests     = []string{"ce17767167efc0bbb2cf820287c89742", "6134d73d44ac6c58752924f8748c8758", "e4953254182ed694bfa457ef09c23eca"}
)

const (
	allSettings = "single-node, probe: true, TLS: true"
	noSettings  = "none, probe: false, TLS: false"
)

func stagedSettings(p *v1alpha1.DatabasePolicy) {
	p.Spec.NUMA = v1alpha1.NUMASingleNode
	p.Spec.Probe = &v1alpha1.ActiveProbe{SecretRef: &v1alpha1.SecretReference{Name: "login"}}
	p.Spec.Statements = &v1alpha1.StatementsSpec{TLSText: new(true)}
}

// takeOver starts a leader for agents that have some digests. It returns all settings that each is sent, in order.
func takeOver(t *testing.T, digests ...string) (*world, map[string][]string) {
	w := newWorld(t)
	policyWith(stagedSettings)(w)
	w.after(time.Hour) // the pods are old
	w.r.StartTerm()

	for i, digest := range digests {
		reply := w.agents.nodes[fmt.Sprint("n", i)].reply
		reply.PolicyDigest = digest
		reply.Nodes = []*agentpb.NumaNode{{Id: 0}, {Id: 1}}
		reply.Instances[0].Numa = "none"
	}

	sent := map[string][]string{}
	w.agents.hook = func(node string, r *agentpb.ApplyRequest) error {
		for _, d := range r.GetPolicy().GetInstances() {
			sent[node] = append(sent[node],
				fmt.Sprintf("%s, probe: %t, TLS: %t", d.GetNuma(), d.GetProbe() != nil, d.GetStatements().GetTlsText()))
		}
		return nil
	}
	return w, sent
}

// runsStagedSettings has a node report an instance that is pinned and probed.
func (w *world) runsStagedSettings(node string) {
	in := w.agents.nodes[node].reply.Instances[0]
	in.Numa = "single-node"
	in.NumaNode = new(int32(1))
	in.Active = &agentpb.Active{Up: new(true)}
	in.TlsText = &agentpb.TLSText{State: "on"}
}

func TestCompatAnUpgradeRestartsNoRolloutAndMovesNoPin(t *testing.T) {
	for _, policyFirst := range []bool{false, true} {
		w, sent := takeOver(t, releasedDigests[0], releasedDigests[1]+agentpb.Partial, releasedDigests[2])
		for node := range w.agents.nodes {
			w.runsStagedSettings(node)
		}

		restarted := w.agents.nodes["n1"].reply.Instances[0] // its agent has no results yet
		restarted.Active = nil
		restarted.TlsText = nil
		w.agents.nodes["n2"].reply.Instances = nil // its server is down

		if policyFirst {
			w.policyTurn("pg")
			require.EqualValues(t, 2, w.policyObject().Status.Ready, "the status does not flap")
		}

		w.tellNodes()
		w.tellNodes()
		require.Equal(t, map[string][]string{"n0": {allSettings}, "n1": {allSettings}, "n2": {allSettings}}, sent)
		require.NotContains(t, releasedDigests, w.agents.nodes["n0"].reply.PolicyDigest)
	}
}

func TestCompatARolloutInProgressKeepsItsCanary(t *testing.T) {
	unknown := strings.Repeat("0", len(releasedDigests[0]))

	for name, digests := range map[string][]string{
		"an upgrade": {releasedDigests[0], heldDigests[1], heldDigests[2]},
		// After a downgrade, v0.9.0 knows none of the digests, and has the same rules for that.
		"a downgrade": {unknown, unknown, unknown},
	} {
		t.Run(name, func(t *testing.T) {
			w, sent := takeOver(t, digests...)
			w.runsStagedSettings("n0")
			canary := w.agents.nodes["n0"].reply.Instances[0]
			canary.NumaNode = nil
			canary.Moving = true

			for range 3 {
				w.tellNodes()
				w.after(15 * time.Second)
			}

			require.Equal(t, map[string][]string{"n0": {allSettings}, "n1": {noSettings}, "n2": {noSettings}}, sent)
		})
	}
}
