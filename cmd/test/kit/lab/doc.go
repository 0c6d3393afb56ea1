// Package lab is where commands for developers measure real database servers on
// the machine itself: a mount namespace of the command's own, the Debian tree of
// the cache folder mounted in it and writable in memory only, and the programs
// that are started there. Nothing is installed, and nothing is left behind.
package lab
