// Package release packages compiled programs as the artifacts of a release and uploads its images.
//
// The artifacts are:
//
//	mooring_VERSION_linux_ARCH.tar.gz        agent, controller, CLI and the kubectl links
//	mooring_VERSION_darwin_ARCH.tar.gz       CLI and the kubectl links
//	kubectl-mooring_VERSION_OS_ARCH.tar.gz   the CLI alone, for krew
//	mooring-agent_VERSION.oci.tar            multi-architecture OCI image archive
//	mooring-controller_VERSION.oci.tar       multi-architecture OCI image archive
//	mooring-SEMVER.tgz                       Helm chart
//	mooring.yaml                             krew manifest
//	checksums.txt                            SHA-256 checksums, for sha256sum -c
//
// The same programs and sources always give the same bytes.
package release
