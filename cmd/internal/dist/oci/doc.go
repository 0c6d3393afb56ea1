// Package oci builds container images and OCI image archives with go-containerregistry, without Docker.
//
// It also parses the final stages of a Dockerfile, so that the Dockerfile stays the only definition of the
// images. Instructions that it cannot reproduce are rejected.
//
// All output is reproducible: the same input gives the same bytes.
package oci
