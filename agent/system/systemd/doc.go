// Package systemd is the fault back end that stops systemd services. It also keeps systemd's record of
// resource limits up to date.
//
// Before it stops a service, it creates a transient timer of the same name. The timer restarts the
// service at the deadline, even if the agent has died.
//
// The fault is rejected if systemd would also stop dependent units, which the timer would not restart.
// It is also rejected if a socket or another timer could start the service early.
//
// Handler.Keep sends a service's cgroup limits to systemd, which would otherwise restore its own values
// at the next daemon-reload.
//
// Units does the same for the slices and scopes of pods.
//
// Each operation opens a new connection to systemd, through D-Bus or, if there is no bus, systemd's
// private socket.
package systemd
