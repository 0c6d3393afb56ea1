package chaos

import (
	"syscall"

	"github.com/mooring-dev/mooring/agent/api/change"
	"github.com/mooring-dev/mooring/agent/api/state"
)

func fileDenied() Kind {
	return Kind{
		Name: "file-denied",
		Help: "Fails attempts to open files with EACCES (permission denied), or with EPERM on a node without the capability " +
			"io-error. Files that are already open are not affected.",
		Family:      IO,
		Symptom:     FailedLogins,
		actions:     []action{failOpens},
		Needs:       "file-denied",
		Ending:      SelfExpiring,
		MaxDuration: MaxDuration,
		Params:      []Param{pathParam(), directoryParam(), rowsParam()},
		plan: func(p *params) build {
			return tableFileRule(p, syscall.EACCES, change.IORule{Open: true})
		},
	}
}

// capability returns the node's capability for a kind, and whether a helper process must stand in for the kernel's
// file hooks. Only file-denied has one, because fanotify can cause no error but EPERM, and only for opens and reads.
func (k Kind) capability(caps func(string) state.Capability) (c state.Capability, byHelper bool) {
	if k.Needs != "file-denied" {
		return caps(k.Needs), false
	}
	if hooks := caps("io-error"); hooks.OK {
		return hooks, false
	}
	return caps(k.Needs), true
}

// denyByHelper converts the rule of file-denied to a load, which ends with its process instead of in the kernel.
func denyByHelper(t Target, r *change.IORule) []change.Change {
	in := t.Instance
	return []change.Change{{Class: change.Load, Load: &change.LoadRule{
		Resource: change.Opens,
		PID:      in.MainPID, Life: in.MainPID,
		Major: r.Major, Minor: r.Minor, Directory: separateDataDir(in),
		Path: r.Path, Elsewhere: r.Elsewhere, SharedMount: checkOwnMount(t) != nil,
		Deadline: r.Deadline,
	}}}
}
