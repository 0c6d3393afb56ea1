package exporter

import (
	"strconv"

	"github.com/mooring-dev/mooring/agent/api/state"
)

// agent exports the agent's own state. protocol is the version of its gRPC protocol.
func agent(protocol int) family {
	var (
		build = gauge("mooring_build_info",
			"Always 1. The version of the agent and of its gRPC protocol.", "version", "protocol")
		taken = gauge("mooring_snapshot_timestamp_seconds",
			"Unix time of the snapshot served by this scrape, by the node's clock.")
		age = gauge("mooring_snapshot_age_seconds",
			"Age of the snapshot served by this scrape. It grows if the agent's loop is stuck.")
		gap = gauge("mooring_agent_gap_seconds",
			"Time without a running agent before this agent started. Statements in that gap were not counted. Up to 10s too high if the previous agent was killed. Absent on the first start.")
		damaged = gauge("mooring_journal_damaged",
			"1 if the journal was corrupt at startup and was moved aside. Faults from the previous run may not have been rolled back.")
		reachable = gauge("mooring_api_server_reachable",
			"1 if the Kubernetes API server was ready at the last check, otherwise 0. Checked every 10s. Absent without Kubernetes.")
		writer = gauge("mooring_limits_writer_info",
			"Always 1. The component that writes pod limits: the kubelet if the API server serves pods/resize, otherwise the agent. Absent while unknown and without Kubernetes.", "writer")
		policy = gauge("mooring_policy_info",
			"Always 1. Digest of the policies applied on this node, for comparison with the controller's. Absent until the first policy arrives.", "digest")
		epoch = gauge("mooring_agent_highest_epoch",
			"Highest controller fencing epoch that this agent has seen, or 0 if none. It normally equals the leader's mooring_controller_epoch and increases at each failover.")
		expires = gauge("mooring_certificate_expiration_timestamp_seconds",
			"Unix time at which the agent's certificate expires. Controllers cannot connect after that. Absent without a certificate.")
	)
	return family{
		name:    "agent",
		metrics: []*metric{build, taken, age, gap, damaged, reachable, writer, policy, epoch, expires},
		collect: func(s *scrape) {
			s.set(build, 1, s.snap.Version, strconv.Itoa(protocol))
			s.set(taken, seconds(s.snap.Time))
			s.set(age, max(0, s.now.Sub(s.snap.Time).Seconds()))
			if g := s.snap.Gap; g != nil {
				s.set(gap, g.Seconds())
			}

			s.set(damaged, boolean(s.snap.Journal != ""))
			if c, ok := collectorNamed(s.snap, state.CollectorAPIServer); ok {
				s.set(reachable, boolean(c.Err == ""))
			}
			if w := s.snap.LimitsWriter; w != "" {
				s.set(writer, 1, w)
			}
			if d := s.snap.PolicyDigest; d != "" {
				s.set(policy, 1, d)
			}

			s.set(epoch, float64(s.snap.Epoch))
			if t := s.snap.CertificateExpires; !t.IsZero() {
				s.set(expires, seconds(t))
			}
		},
	}
}
