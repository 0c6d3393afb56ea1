// Command scale measures the controller in a cluster like a bank's. The controller runs as it is shipped, under the
// limits of its manifest. Pretended agents speak the agents' protocol over mutual TLS, each on a loopback address of its
// own. Mooring's resources are in a real API server, and package replay serves the pods and the other numerous kinds.
//
// The table in rows.go lists the measurements. With --kills, the command instead kills the controller again and again, in
// a small cluster that is wholly in the API server.
package main
