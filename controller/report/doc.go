// Package report builds the report of a finished ChaosExperiment. A report contains the plan, the
// databases' metrics before, during and after the fault, the recovery time and likely causes.
//
// A Report is a pure function of the experiment's status and the agents' history. Unknown values are
// omitted and listed in Missing. A report is stored as JSON and as a self-contained HTML page without
// scripts. Both are compressed to fit into a ConfigMap, whose limit is 1 MiB. A Drill is the report of a
// ChaosWorkflow, and summarizes the experiments of each step.
//
// # Metrics
//
// An agent keeps its history in steps of ten seconds, and in steps of five minutes for data older than
// ten minutes. A value "during" the fault is the average of the steps that overlap it, so the effect of
// a short fault is understated. The recovery time ends with the last abnormal step, so it can be up to
// one step too long. A demoted primary has a different workload, so its statement rate and latency are
// no longer compared with the baseline.
//
// Recovery does not depend on the client load after the fault. Databases have recovered when errors and
// latency are back at the baseline, replicas have caught up, servers respond, and each database cluster
// has a primary. A lower statement rate only produces a notice.
//
// RTO and RPO come from active probes. The RTO is the time without a working primary, and the RPO is the
// lag of the promoted replica. A role changes between two probes, so the RTO has a lower and an upper
// bound. If a primary responds to its agent but answers almost no statements, that time counts only
// toward the upper bound. Without probes, the RTO is estimated from the statement rate of the whole
// cluster.
//
// # Canary
//
// If the experiment had a canary, its measurements replace these estimates and are compared with the objectives. An
// objective is met only if the fault ran as specified and had hits.
//
// To add a finding, write a function in rules.go and list it in rules.
//
// It does not render: package document draws the pages. It may import the group api. Start with type Report.
package report
