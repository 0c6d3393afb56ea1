// Package command is the fault back end for custom commands. It runs programs that the node's
// administrator has allowed, and the programs that revert them. A fault request selects a command by
// name. Text from the request never becomes a program, an option or part of an argument, and no shell is
// used.
//
// # The allowlist
//
// Read parses a JSON file with a list of commands:
//
//	[{
//	  "name": "stale-mount",
//	  "help": "The volume for backups does not answer.",
//	  "start":  ["/usr/local/lib/faults/mount", "block", "{volume}"],
//	  "revert": ["/usr/local/lib/faults/mount", "free", "{volume}"],
//	  "parameters": [{"name": "volume", "pattern": "backup-[0-9]{1,3}"}],
//	  "timeout": "5s"
//	}]
//
// A parameter replaces a whole argument, and its value must match the whole pattern. The file and its
// programs must be writable only by root.
//
// # Program environment
//
// A program starts in "/" with only these variables: MOORING_INSTANCE, MOORING_POD_UID (if the instance
// is in a pod), MOORING_CGROUP (the cgroup directory) and MOORING_PID (the container's first process, or
// the server if there is no container). The last two are omitted once they no longer belong to the
// instance.
//
// The program and its children must keep file descriptor 3 open, because the agent uses it to detect
// that they are running. They do not inherit the agent's OOM protection.
//
// # The contract
//
// The revert program runs after the start program has exited or was killed. The agent, a restarted agent
// or the watchdog runs it, whichever comes first. A marker file (CommandRun.Debt) exists while the
// revert is pending, and is locked while either program runs. A failed or interrupted revert is retried
// until it succeeds. It must therefore be idempotent, and safe even if the start program did nothing.
package command
