package symptom

import "github.com/mooring-dev/mooring/agent/api/state"

// SharedAccounts has what a noisy neighbor holds, by the resource for which it competes.
var SharedAccounts = map[state.SharedResource]Shares{
	state.SharedCPU: all(CPU), state.SharedDisk: all(Disk), state.SharedPageCache: all(Disk, DiskDemand),
	state.SharedNetwork: all(Replies),
}

// IsOwn reports whether a kind of holder would cause its wait without any neighbor.
func IsOwn(holder string) bool { return holder == byLimit || holder == byBackground }
