// Package killswitch reconciles MooringConfig. While spec.chaos.halt is set, it stops every fault that an agent
// reports and aborts all experiments and workflows. It keeps no state.
package killswitch
