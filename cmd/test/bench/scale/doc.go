// Command scale measures the controller in clusters of many nodes: a real etcd, a real
// API server and the controller as it is shipped, with pretended agents that speak the
// agents' protocol over mutual TLS, each on a loopback address of its own.
//
// For each size it measures how long a cold start takes until every node has what it is
// to have, what the controller costs while nothing happens and in a storm of events, how
// soon an experiment is in force on many targets, whether its faults outlive the death of the
// controller that leads, and how soon every fault in the cluster can be ended. All share the processors of this machine: elsewhere the times can be shorter.
package main
