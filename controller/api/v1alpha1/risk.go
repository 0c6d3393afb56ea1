package v1alpha1

// Risk is a harm that Mooring rejects unless it has evidence against it, or the user accepts it.
//
// +kubebuilder:validation:Enum=UnconfirmedCopy;BlockedCommits;Maintenance;LivenessRestart;UnknownCache
type Risk string

// Values of Risk.
const (
	// RiskUnconfirmedCopy is the removal of a possible primary while no other member is confirmed to have its data.
	RiskUnconfirmedCopy Risk = "UnconfirmedCopy"
	// RiskBlockedCommits is the removal of a member that the primary's commits may need.
	RiskBlockedCommits Risk = "BlockedCommits"
	// RiskMaintenance is a fault or a decrease during a rollout, a drain or a backup.
	RiskMaintenance Risk = "Maintenance"
	// RiskLivenessRestart is a fault during which a liveness probe restarts a server whose data may not survive.
	RiskLivenessRestart Risk = "LivenessRestart"
	// RiskUnknownCache is a memory decrease although the server's full cache is not known to fit.
	RiskUnknownCache Risk = "UnknownCache"
)
