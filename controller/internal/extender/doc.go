// Package extender implements the extender protocol of kube-scheduler. It filters out the nodes that
// cannot accept a database instance, never chooses a node, and keeps no state. The scheduler
// configuration must mark the extender as ignorable, so that scheduling continues if the extender does
// not reply.
package extender
