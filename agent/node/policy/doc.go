// Package policy owns the node's policy: which pods are database instances, and the thresholds of its NodePool.
// It saves the policy in policy.json and the locations of declared pods in seen.json, so that the agent can restart
// without the controller or the API server. An invalid declaration is ignored and reported, and the others apply.
package policy
