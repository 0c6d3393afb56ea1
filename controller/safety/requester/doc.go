// Package requester records who did what, and decides whether an approval comes from a second person.
//
// Names are stored in the object, with one annotation for each action. A mutating webhook computes them with Stamp. It
// keeps no state and is not trusted: the admission policy mooring-users lets a request write no name but that of its
// own user. Each key says what was done, so a change that the webhook missed has no name, rather than an earlier one.
//
// Reconcilers copy the names to the status, and the Trail reports them.
package requester
