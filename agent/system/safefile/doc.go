// Package safefile reads files that the agent does not control: those inside containers, and those of the kernel.
package safefile
