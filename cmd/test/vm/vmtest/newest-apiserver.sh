#!/bin/bash
# newest-apiserver.sh FILE: compiles the kube-apiserver of the release that Mooring's client libraries belong to.
# conda-forge has no build of it. The module starts as a copy of Mooring's, so that both share compiled packages.
set -euo pipefail

output=$(realpath -m "${1:?usage: newest-apiserver.sh FILE}")
libraries=$(go list -m -f '{{.Version}}' k8s.io/api)
release=v1${libraries#v0}
module=$(mktemp -d)
trap 'rm -rf "$module"' EXIT
cp go.mod go.sum "$module"
cd "$module"

# Kubernetes requires its own libraries as v0.0.0, and replaces them with directories that its module omits.
for library in $(awk '$2 == "v0.0.0" { print $1 }' "$(go list -m -f '{{.GoMod}}' "k8s.io/kubernetes@$release")"); do
	go mod edit -replace "$library=$library@$libraries"
done
go mod edit -require "k8s.io/kubernetes@$release"
go build -mod=mod -o "$output" -ldflags "-s -w -X k8s.io/component-base/version.gitVersion=$release" \
	k8s.io/kubernetes/cmd/kube-apiserver
