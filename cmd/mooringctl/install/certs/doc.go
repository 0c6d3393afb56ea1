// Package certs creates the certificates for mutual TLS between the agents and the controller: a private
// CA, one server certificate for all agents, and a client certificate for the controller.
//
// It does not renew certificates automatically. A cluster with cert-manager does not need it.
//
// The output directory contains agent/ and controller/, each with tls.crt, tls.key and ca.crt as in a
// Secret of type kubernetes.io/tls, and ca/ with the CA's key. Only the owner can read the keys. Each
// file is replaced atomically. If a step fails, the files written so far remain, and the call can be
// repeated.
//
// CA rotation has three steps: NewCA, Renew and DropOldCA. The agents and the controller must reload
// their files between steps, so that neither presents a certificate that the other does not trust yet.
//
// Concurrent calls are safe if they use different directories.
package certs
