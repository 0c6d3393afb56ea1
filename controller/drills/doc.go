// Package drills is the group that runs experiments, workflows and schedules, and reports on them.
//
// It may import the groups resources, policy, safety, cluster, report and api. Start with package experiment.
// Package canary is the client that measures a failover.
package drills
