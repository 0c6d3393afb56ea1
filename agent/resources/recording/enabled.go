//go:build scenario

package recording

// Enabled is true in the agent that "make recordings" builds.
const Enabled = true
