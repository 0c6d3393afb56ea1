// Package fit compares what Mooring says fits with a real kube-scheduler, on seeded clusters. Its test needs the build
// tag kube.
//
// All clusters share one API server, and each pod selects the nodes of its own. An extender learns which nodes have
// passed the scheduler's filters and then rejects them all, so no answer changes the cluster for the next.
package fit
