// Package leader owns the state of the current leadership term: when it started, how long the cluster had no
// controller before that, and what users resumed in the meantime.
//
// Users expect a fault to start while they are watching, not days later. Work that became due while no
// controller was running is therefore rejected if it is more than five minutes late.
package leader
