# Mooring: `make` lists the targets.
CLANG   ?= clang
KERNEL  ?= 6.1
# How many virtual machines test packages at a time. One waits more than half of the time.
VMS     ?= 2
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)

export CGO_ENABLED = 0
# For tests and tools as for what is shipped, or the libraries of Kubernetes are compiled twice.
export GOFLAGS := $(shell go env GOFLAGS) -trimpath
# Without gRPC's page of traces, the one thing that runs templates, the linker can leave out
# methods that nobody calls: a fifth of each binary, and of the memory that it is mapped into.
TAGS     = grpcnotrace
LDFLAGS  = -s -w -X main.version=$(VERSION)
SETUP    = cmd/vmtest/setup.sh
CONTROL  = $(or $(MOORING_CACHE),$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/mooring)/control/usr/bin
# Packages with tests that need a kernel of their own, found by their build tag.
# The longest go first, so that none is left to run alone in the end.
LONGEST = ./bpf ./cmd/mooring-agent
KERNEL_PACKAGES = $(LONGEST) $(filter-out $(LONGEST),$(shell grep -rl '^//go:build kernel$$' --include='*_test.go' . | xargs -rn1 dirname | sort -u))
# Their other tests need nothing but Go: "unit" runs those, and an emulated machine takes ten times as long.
KERNEL_TESTS = ^($(shell grep -rlE '^//go:build kernel( \|\| kernelv1)?$$' --include='*_test.go' . | xargs grep -hoE '^func Test[A-Za-z0-9_]+' | cut -c6- | paste -sd '|'))$$
# An emulated processor has bad moments, and these tests measure times: what fails is run again,
# alone and twice at most, and listed at the end even if it passes then.
GOTESTSUM = go run gotest.tools/gotestsum@v1.13.0 --format standard-quiet --rerun-fails=2 --rerun-fails-max-failures=12 --rerun-fails-run-root-test

.DEFAULT_GOAL := help
.PHONY: help build generate fmt lint verify unit test test-vm test-vm-v1 test-crash soak accuracy shrink move monitoring monitoring-test report-test engines-test servers-test scheduler-test matrix demo e2e bench bench-scale run fuzz tools clean

##@ Everyday

help: ## list the targets
	@awk 'BEGIN {FS = ":.*## "} /^##@/ {printf "\n%s\n", substr($$0, 5)} /^[a-z0-9-]+:.*## / {printf "  %-15s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: ## build all binaries into bin/
	@mkdir -p bin
	go build -tags '$(TAGS)' -ldflags '$(LDFLAGS)' -o bin/ ./cmd/mooring-agent ./cmd/mooring-controller ./cmd/mooringctl \
	  ./cmd/vmtest ./cmd/demo ./cmd/bench ./cmd/e2e ./cmd/e2e/pause ./cmd/scale ./cmd/monitorcheck
	@ln -sfn mooringctl bin/kubectl-mooring
	@ln -sfn mooringctl bin/kubectl_complete-mooring

run: build ## run the agent on this machine: statement latencies of the databases here, until Ctrl-C
	@cmd/run.sh

demo: tools build ## show the agent at work on PostgreSQL and MariaDB in a virtual machine
	bin/vmtest -memory 4G -disk 4G -timeout 15m -kernel $(KERNEL) -- bin/demo

test-crash: tools build ## every fault, and what befalls the agent meanwhile, in the virtual machine (KERNEL=5.10, 6.1 or 6.12)
	@$(SETUP) kernel $(KERNEL)
	bin/vmtest -memory 4G -disk 4G -boots 16 -timeout 120m -kernel $(KERNEL) -- bin/demo crash $(CRASHFLAGS)

soak: tools build ## random sizes, kills of the agent and faults, again and again (SOAKFLAGS="--resizes 100")
	@$(SETUP) kernel $(KERNEL)
	bin/vmtest -cpus 4 -memory 4G -disk 4G -timeout 300m -kernel $(KERNEL) -- bin/demo soak $(SOAKFLAGS)

accuracy: tools build ## how exactly faults do what they are asked to
	@$(SETUP) kernel $(KERNEL)
	bin/vmtest -memory 4G -disk 4G -timeout 15m -kernel $(KERNEL) -- bin/demo accuracy

shrink: tools build ## a database whose cache is full gives up half its memory, and what happens without the agent
	@$(SETUP) kernel $(KERNEL)
	bin/vmtest -memory 4G -disk 4G -timeout 20m -kernel $(KERNEL) -- bin/demo shrink

move: tools build ## 1 GiB of a busy database moves to another NUMA node, and what it and others notice
	@$(SETUP) kernel $(KERNEL)
	bin/vmtest -memory 6G -disk 4G -timeout 20m -kernel $(KERNEL) -- bin/demo move -host "$$(bin/demo quiet)"

e2e: tools build ## the whole of Mooring on a real Kubernetes with one node in a virtual machine; single acts, and those that take long, by E2EFLAGS="-acts NAME,NAME"
	@$(SETUP) kube
	bin/e2e $(E2EFLAGS)

bench-scale: tools build ## what the controller costs in clusters of 100 and 1,000 nodes, which are pretended
	@$(SETUP) kube
	bin/scale $(SCALEFLAGS)

bench: tools build ## what the statement probe costs and how exact it is, on this machine
	bin/bench

monitoring: tools build ## every panel of every dashboard against a real Prometheus and a real agent under load
	@$(SETUP) control
	bin/monitorcheck

##@ Tests

test: tools unit monitoring-test report-test test-vm test-vm-v1 ## everything: unit tests, alerts, reports, then kernel tests in the virtual machine

unit: ## tests that need nothing but Go
	go vet ./...
	go test ./...

test-vm: tools build ## kernel tests in the virtual machine (KERNEL=5.10, 6.1 or 6.12)
	@$(SETUP) kernel $(KERNEL)
	go vet -tags kernel $(KERNEL_PACKAGES)
	VMTEST_KERNEL=$(KERNEL) VMTEST_TIMEOUT=50m $(GOTESTSUM) --packages '$(KERNEL_PACKAGES)' -- -tags kernel -p $(VMS) -count 1 -timeout 50m -run '$(KERNEL_TESTS)' -exec $(CURDIR)/bin/vmtest
	@echo "a node that restarts and is switched off:"
	VMTEST_KERNEL=$(KERNEL) VMTEST_BOOTS=3 \
	  go test -tags kernel,boots -count 1 -timeout 20m -exec $(CURDIR)/bin/vmtest -run '^TestTheNodeGoesDown$$' ./cmd/mooring-agent
	@echo "a node with two cores on each NUMA node:"
	VMTEST_KERNEL=$(KERNEL) VMTEST_CPUS=4 \
	  go test -tags kernel,cores -count 1 -timeout 20m -exec $(CURDIR)/bin/vmtest -run '^TestCoresOfOnesOwn$$' ./agent
	@echo "a node with one NUMA node:"
	VMTEST_KERNEL=$(KERNEL) VMTEST_CMDLINE=numa=off \
	  go test -tags kernel,cores -count 1 -timeout 20m -exec $(CURDIR)/bin/vmtest -run '^TestCoresOfOnesOwnOnOneNode$$' ./agent
	@echo "a node without the LSM of BPF:"
	VMTEST_KERNEL=$(KERNEL) VMTEST_CMDLINE=lsm=lockdown,landlock,yama,apparmor \
	  go test -tags kernel -count 1 -timeout 20m -exec $(CURDIR)/bin/vmtest -run '^TestIOFaults$$' ./bpf

# Debian's 6.12 has no memory controller of version 1.
test-vm-v1: V1_KERNEL = $(if $(filter 6.12,$(KERNEL)),6.1,$(KERNEL))
test-vm-v1: tools build ## placement and limits on cgroup version 1, in the virtual machine (KERNEL=5.10 or 6.1)
	@$(SETUP) kernel $(V1_KERNEL)
	go vet -tags kernelv1 ./agent ./agent/cgroup
	VMTEST_KERNEL=$(V1_KERNEL) VMTEST_CGROUP=1 \
	  go test -tags kernelv1 -p 1 -count 1 -timeout 10m -exec $(CURDIR)/bin/vmtest -run '^TestV1' ./agent/cgroup ./agent

monitoring-test: ## every recording rule and alert against its cases, by promtool
	@$(SETUP) control
	$(CONTROL)/promtool check rules deploy/monitoring/rules/*.yaml
	$(CONTROL)/promtool test rules deploy/monitoring/testdata/cases.yaml

report-test: ## the pages for people in a real browser, reports wide, on a phone and printed
	@$(SETUP) browser
	go test -tags browser -count 1 -run '^TestInABrowser$$' ./controller ./controller/page ./controller/report

engines-test: ## MySQL and MongoDB themselves, started as root on this machine
	@$(SETUP) engines
	go test -tags kernel,engines -count 1 -p 1 -timeout 10m -run 'MySQL|MongoDB' ./agent/active ./agent/load ./agent/pods ./agent/servercache
	MOORING_TEST_MODES=tracepoint go test -tags kernel,engines -count 1 -timeout 10m -run '^TestStatementsOf(MySQL|MongoDB)$$' ./bpf

servers-test: ## the statement timer on servers of three Debian releases and on two written in Go, and bad input at full size, as root on this machine
	@$(SETUP) vm
	@$(SETUP) servers
	MOORING_TEST_MODES=tracepoint go test -tags kernel,servers -count 1 -timeout 20m -run '^TestStatementsOf(Releases|AServerInGo|FerretDB)$$' ./bpf
	@echo "bad input, in sizes that the virtual machine has no time for:"
	MOORING_TEST_MODES=tracepoint go test -tags kernel -count 1 -p 1 -timeout 20m -run '^Test(HostileClients|AFloodOfDistinctTexts)$$' ./bpf ./agent

scheduler-test: tools build ## a real kube-scheduler asks the controller which nodes may have a database
	@$(SETUP) kube
	go test -tags kube -count 1 -run '^TestARealScheduler' ./cmd/scale

matrix: ## kernel tests on every kernel of the matrix
	@for k in 5.10 6.1 6.12; do $(MAKE) test-vm KERNEL=$$k || exit 1; done

fuzz: ## fuzz every parser for a minute each, as root: one is in the kernel
	@for p in $$(grep -rl '^func Fuzz' --include='*_test.go' . | xargs -rn1 dirname | sort -u); do \
	  for f in $$(grep -rhoE '^func Fuzz[A-Za-z]+' $$p/*_test.go | cut -c6-); do \
	    go test -tags kernel -run '^$$' -fuzz "^$$f$$" -fuzztime 1m $$p || exit 1; done; done

##@ Sources

generate: ## regenerate BPF objects, gRPC code and metric tables
	@$(SETUP) build
	@mkdir -p bin
	go build -o bin/ google.golang.org/protobuf/cmd/protoc-gen-go google.golang.org/grpc/cmd/protoc-gen-go-grpc
	BPF_CLANG=$(CLANG) go generate -tags kernel ./bpf ./agent/agentpb
	go tool controller-gen object paths=./controller/v1alpha1
	go tool controller-gen crd:maxDescLen=400 paths=./controller/v1alpha1 output:crd:dir=deploy/crds
	cp deploy/crds/mooring.dev_*.yaml deploy/helm/mooring/crds/
	go test ./exporter -run 'TestGolden|TestReadme' -update
	go test ./deploy/monitoring -run 'TestGenerated|TestReadme' -update

fmt: ## format Go and BPF C
	gofmt -w $$(git ls-files '*.go')

lint: ## gofmt, go vet, staticcheck
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { gofmt -l $$(git ls-files '*.go'); echo "run make fmt"; exit 1; }
	go vet ./...
	go tool staticcheck ./...

verify: generate lint ## regenerate and check that nothing differs from what is committed
	@go mod tidy -diff
	@git diff --exit-code -- . || { echo "generated files are stale: run make generate and commit"; exit 1; }

tools: ## fetch what tests and demo need (Debian packages; only build tools are installed here)
	@$(SETUP) all

clean: ## remove what was built; the cache folder stays
	rm -rf bin
