// Package admission is the group that checks custom resources before the API server stores them, or afterwards where it
// cannot.
//
// It may import the groups drills, resources, policy, safety, cluster, report and api. Start with package
// webhook. Package celrules evaluates the CRDs' rules for older clusters.
package admission
