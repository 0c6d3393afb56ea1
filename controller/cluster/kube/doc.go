// Package kube holds what all components use to talk to the Kubernetes API: the client, and the helpers that build
// conditions and keep a status within its size limits. It has no state of its own.
package kube
