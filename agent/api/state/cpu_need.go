package state

// delayedSessions is the average number of sessions that must wait for a CPU before their delay matters.
const delayedSessions = 0.05

// StatementsNeedCPU reports whether statements wait for a CPU, or account for a quarter of the cores that the instance
// uses. onCPU and forCPU are the average numbers of sessions that run and that wait to run.
func StatementsNeedCPU(onCPU, forCPU, cores float64) bool {
	return forCPU >= delayedSessions || onCPU > cores/4
}
