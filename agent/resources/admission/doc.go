// Package admission decides whether the node has enough capacity for a larger limit. The shared node lock
// (package writer) serializes these decisions with placements and resizes.
//
// Ledger owns the reservations and the open limit files, and checks limits against the node's thresholds. Profiles
// owns the weekly usage profiles and the state file "profiles".
package admission
