// Package api is the group that defines the custom resources and the queries, which the CLI also uses.
//
// It imports no other group. Start with package v1alpha1.
package api
