// Package resources is the group that reconciles sizes and node pools: resizes, autoscaling, quotas and scheduling.
//
// It may import the groups policy, safety, cluster, report and api. Start with package resize.
package resources
