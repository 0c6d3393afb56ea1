// Package server serves the read-only web UI on the leader. It owns the login sessions, the cached access reviews and
// the streams of live updates. The API server authenticates users and decides which namespaces they may see.
package server
