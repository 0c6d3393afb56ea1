// Package crdtypes has the parts of the custom resources that the agent also uses: durations, the limits of guards,
// and the states of a resize. The field comments and markers become part of the CRDs, so run make generate after a change.
//
// +kubebuilder:object:generate=true
package crdtypes
