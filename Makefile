# Mooring: `make` lists the main targets, and `make help-all` all of them.
# The kind of node in the end-to-end test.
PROFILE ?= current
# The architecture of the virtual machine for "make demo", "make test-vm" and "make kernel-check": amd64 or arm64.
ARCH     = amd64
KERNEL  ?= $(if $(filter arm64,$(ARCH)),6.12,6.1)
# How many virtual machines run kernel tests in parallel.
VMS     ?= 2
# A commit without a tag has the chart's version and its hash. cmd/internal/buildinfo does the same for go install.
NEXT     = $(shell sed -n 's/^appVersion: //p' deploy/helm/mooring/Chart.yaml)
COMMIT   = $(shell git describe --always --dirty --abbrev=12 --exclude '*' 2>/dev/null)
VERSION ?= $(or $(shell git describe --tags --exact-match --dirty --match 'v[0-9]*' 2>/dev/null),$(NEXT)-dev$(COMMIT:%=-g%))
# With "off", kernel tests run even if they have passed with the same inputs.
TESTCACHE ?= on
# With "fail", a test that passes only on its rerun in the virtual machine fails the suite.
FLAKY   ?= pass
# With 1, "make test" runs the unit tests before the kernel tests instead of beside them.
TEST_JOBS ?= 2

# Without gRPC's trace page, the only user of templates, the linker can drop unused methods:
# a fifth of each binary, and of the memory that it is mapped into.
TAGS     = grpcnotrace
# Tests and tools use the settings and tags of the shipped programs, so that each dependency compiles once.
# "make lint" runs go vet, and the linker would discard the debug information.
export CGO_ENABLED = 0
export GOFLAGS := $(sort $(shell go env GOFLAGS) -trimpath -vet=off -gcflags=all=-dwarf=false -tags=$(TAGS))
LDFLAGS  = -s -w -X main.version=$(VERSION)
# The compiler and the analyzers are faster with less garbage collection. Tests keep the default.
LESS_GC  = GOGC=400 GOMEMLIMIT=6GiB
BUILD    = $(LESS_GC) go build -ldflags '$(LDFLAGS)' -o bin/
# Programs for an arm64 guest go to bin/arm64.
GUEST_BIN   = bin$(if $(filter-out amd64,$(ARCH)),/$(ARCH))
GUEST_BUILD = $(LESS_GC) GOARCH=$(ARCH) go build -ldflags '$(LDFLAGS)' -o $(GUEST_BIN)/
SETUP    = cmd/test/setup.sh
PHASE    = cmd/test/phase.sh
CACHE    = $(or $(MOORING_CACHE),$(or $(XDG_CACHE_HOME),$(HOME)/.cache)/mooring)
KERNEL_TESTS = cmd/test/vm/vmtest/kernel-tests.sh
KERNEL_CHECK = cmd/test/vm/vmtest/check-kernel.sh
export ARCH CACHE FLAKY KERNEL PART TAGS TESTCACHE VMS
# With these two sets of build tags, vet and staticcheck see every file. cmd/layout_test.go checks that.
LINT_TAGS = kernel,boots,cores,engines,servers,browser,promtool,kube,systemd,vmhost,release,containerd,drivers,patroni,scenario kernelv1
V1_PACKAGES = $(sort $(dir $(shell grep -rl '^//go:build kernelv1' --include='*_test.go' .)))

ifneq ($(ARCH),amd64)
ifneq ($(ARCH) $(filter-out demo test-vm kernel-check vm cli programs-% timed-%,$(MAKECMDGOALS)),arm64 )
$(error ARCH must be amd64, or arm64 for "make demo", "make test-vm" and "make kernel-check")
endif
endif

.DEFAULT_GOAL := help
.PHONY: $(shell sed -nE 's/^([a-z0-9-]+):.*/\1/p' $(MAKEFILE_LIST))

MAIN_TARGETS = demo build run unit test scenarios suites generate verify dist push

help:
	@echo 'Start here'
	@for target in $(MAIN_TARGETS); do \
	  awk -F ':.*## ' -v name=$$target '$$1 == name {printf "  %-10s %s\n", $$1, $$2}' $(MAKEFILE_LIST); \
	done
	@printf '\n"make help-all" also lists the slower suites and the benchmarks.\n'

help-all:
	@awk -F ':.*## ' '/^##@/ {printf "\n%s\n", substr($$0, 5)} /^[a-z0-9-]+:.*## / {printf "  %-18s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

##@ Run

build: ## build mooring-agent, mooring-controller and mooringctl into bin/
	$(BUILD) ./cmd/mooring-agent ./cmd/mooring-controller ./cmd/mooringctl
	@ln -sfn mooringctl bin/kubectl-mooring
	@ln -sfn mooringctl bin/kubectl_complete-mooring

demo: need-root ## show the agent on PostgreSQL and MariaDB in a virtual machine (ARCH=amd64 or arm64)
	@echo "Preparing the virtual machine and the programs (about 3 minutes the first time, then seconds)"
	@rm -f bin/phases
	@$(MAKE) --no-print-directory -j2 timed-vm timed-programs-demo
	@echo "Starting the virtual machine (the demo takes about 4 minutes)"
	@mkdir -p bin/demo-page
	@test -t 1 || json=-json; $(PHASE) demo bin/vmtest -arch $(ARCH) -memory 4G -disk 4G -timeout 45m -kernel $(KERNEL) \
	  -out "$(CURDIR)/bin/demo-page" -- $(GUEST_BIN)/demo -page "$(CURDIR)/bin/demo-page/incident.html" $$json; $(PRINT_PHASES)

# timed-TARGET is one phase. It has no prerequisite, because GNU Make 4.3 would then start it only after the other phase.
timed-%:
	@$(PHASE) $* $(NICE) $(MAKE) --no-print-directory $*

PRINT_PHASES = status=$$?; $(PHASE); exit $$status

need-root:
	@test "$$(id -u)" = 0 || { echo 'This target needs root on Linux x86_64 for BPF, namespaces and the virtual machine.' \
	  'Run sudo env PATH="$$PATH" make $(MAKECMDGOALS), or run "make unit", which needs only Go.' >&2; exit 2; }

# The runners carry no version, because every commit would then invalidate the cached results.
vm: LDFLAGS = -s -w
vm: need-root
	@$(SETUP) vm $(ARCH)
	@test -d '$(KERNEL)' || $(SETUP) kernel $(KERNEL) $(ARCH)
	@$(BUILD) ./cmd/test/vm/vmtest ./cmd/test/vm/testcache
	@test $(ARCH) = amd64 || $(GUEST_BUILD) ./cmd/test/vm/vmtest

cli: LDFLAGS = -s -w
cli:
	@$(BUILD) ./cmd/mooringctl

programs-%:
	@$(GUEST_BUILD) ./cmd/mooring-agent ./cmd/mooringctl ./cmd/test/$(if $(filter accuracy isolation,$*),bench,vm)/$*

run: build ## run the agent on this machine and show the statement latency of its databases
	@cmd/run.sh

##@ Test

test: prepare ## unit tests, alert rules, and kernel tests on the host
	@$(MAKE) --no-print-directory -j$(TEST_JOBS) timed-unit timed-monitoring-test timed-test-quick; $(PRINT_PHASES)

# The kernel tests mostly wait for servers and deadlines, and the unit tests use that time.
NICE = $(if $(filter 1,$(TEST_JOBS)),,$(if $(filter unit,$*),nice))

RUN_SUITES = go build -o bin/ ./cmd/test/suites && set -f && exec bin/suites -since '$(SINCE)' -results '$(RESULTS)'

suites: ## the release check: which suites have a valid result, and how long the rest will take (SINCE=REVISION, SUITES="NAME...")
	@$(RUN_SUITES) $(if $(DESCRIBE),-describe) $(SUITES)

prepare: need-root
	@rm -f bin/phases
	@$(MAKE) --no-print-directory -j2 timed-vm timed-compile

compile:
	@$(LESS_GC) go list -export -test -f '{{""}}' ./...

unit: compile ## the tests that need only Go
	go test -timeout 30m ./...

##@ Test one area

test-race: ## the unit tests of the agent and the controller with the race detector; needs a C compiler
	CGO_ENABLED=1 go test -race -timeout 60m ./agent/... ./controller/...

test-quick: vm
	$(KERNEL_TESTS) quick

test-core: vm ## the verifier and each class of change in the virtual machine (KERNEL=5.10, 6.1 or 6.12)
	$(KERNEL_TESTS) core

test-kernel: vm ## the kernel tests that "make test" and "make test-core" omit, except the slowest
	$(KERNEL_TESTS) rest

test-vm-slow: vm cli ## the slowest kernel tests: stress, reboots and other CPU topologies
	$(KERNEL_TESTS) slow

test-vm: vm $(if $(filter amd64,$(ARCH)),cli) ## all kernel tests in the virtual machine (KERNEL=5.10, 6.1 or 6.12; PART=1/3); with ARCH=arm64, a selection
	$(KERNEL_TESTS) vm

# Debian's 6.12 has no memory controller for cgroup v1.
test-vm-v1: vm ## placement, limits and faults on cgroup v1 (KERNEL=5.10 or 6.1)
	KERNEL=$(KERNEL:6.12=6.1) $(KERNEL_TESTS) v1

monitoring-test: ## recording rules and alerts, with promtool and Alertmanager
	@$(SETUP) control
	@$(SETUP) alertmanager
	PROMTOOL=$(CACHE)/control/usr/bin/promtool ALERTMANAGER_ROOT=$(CACHE)/alertmanager \
	  go test -tags $(TAGS),promtool -count 1 -run '^Test(Promtool|Alertmanager)' ./deploy/monitoring

report-test: ## reports and the web UI in a real browser
	@$(SETUP) browser
	go test -tags $(TAGS),browser -count 1 -run 'InABrowser$$' ./controller/answers/web/server ./controller/answers/web/page ./controller/answers/web/document ./controller/report

engines-test: vm ## real MySQL, MongoDB and Patroni on this machine; needs micromamba
	@$(SETUP) engines
	@$(SETUP) patroni
	@$(SETUP) bullseye
	@$(SETUP) gateways
	$(KERNEL_TESTS) engines

install-test: ## kubectl mooring install and uninstall against real API servers: the current one and 1.24
	@$(SETUP) kube
	@$(SETUP) kubernetes 1.24
	$(BUILD) ./cmd/mooring-controller
	go test -tags $(TAGS),kube -count 1 -timeout 20m -run '^Test(RealAPIServer|OlderAPIServersWithTheCLI)' ./cmd/mooringctl/install

##@ Test on a cluster

QUICK_SCENARIOS = ThrottledDatabaseGrowsAndLockedOneDoesNot|CPUNeighborIsNamedAndCapped|BlockerIsFoundFromKubectl|FaultStopsWhenSecondMemberFails|OtherNodesConfirmADeath
# These scenarios are measurements, and have bench-* targets. "make unit" replays their recordings.
INCIDENTS       = Incidents IncidentsOfApplications IncidentsOverTLS UnreadTLS WaitClasses
ROUNDS          = DistributedIncidentsRound1 DistributedIncidentsRound2 DistributedIncidentsRound3 DistributedTiDBIncidents
MEASUREMENTS    = $(call tests,$(INCIDENTS) $(ROUNDS) SteadyBurstsSettle VerdictsUnderFaults)
# tests is a pattern for the scenarios in a list, or for those of them that match another pattern.
tests           = ^Test($(or $(shell printf '%s\n' $(1) | grep -E -e '$(2)' | paste -sd'|'),$(error RUN matches none of $(1))))$$
SCENARIO_TEST   = go test -tags $(TAGS),scenario -count 1 -timeout 3h ./cmd/test/scenarios

testbed: need-root build
	@$(SETUP) kube

scenarios-quick: testbed ## five scenarios, from a real statement to Mooring's action
	$(SCENARIO_TEST) -parallel 3 -run '^Test($(QUICK_SCENARIOS))$$'

scenarios: testbed ## the scenarios on the host test bed (RUN=REGEXP selects some); needs micromamba
	@$(SETUP) kubernetes 1.24
	@$(SETUP) workloads
	@$(SETUP) hypopg
	@$(SETUP) browser
	$(SCENARIO_TEST) -v -parallel 100 -run '$(RUN)' -skip '^Test(Bench|Distributed|Plans|Records$$)|$(MEASUREMENTS)'

# With the tag "scenario", the agent captures the inputs of its decisions. By default, all recordings are replaced.
RECORDED = $(shell ls agent/daemon/testdata/recordings | cut -d- -f1 | paste -sd'|')
CAPTURES = $(CURDIR)/bin/captures

recordings: testbed ## record the scenarios that "make unit" replays (RUN=REGEXP selects some); needs micromamba
	@$(SETUP) workloads
	@$(SETUP) tidb
	rm -rf $(CAPTURES)
	$(BUILD)capturing/ -tags $(TAGS),scenario ./cmd/mooring-agent
	cp -a bin/mooring-controller bin/mooringctl bin/kubectl-mooring bin/capturing/
	MOORING_TEST_BIN=$(CURDIR)/bin/capturing MOORING_TEST_CAPTURES=$(CAPTURES) \
	  $(SCENARIO_TEST) -v -parallel 100 -run '$(or $(RUN),^Test($(RECORDED))$$)' -skip '^TestBench'; \
	  live=$$?; go test -count 1 -timeout 30m ./agent/daemon -run '^TestReplay$$' -captures $(CAPTURES) && exit $$live

inspection-test: need-root ## each rule of an audit and each script and grant of a login on real servers; needs micromamba
	@$(SETUP) vm
	@$(SETUP) engines
	@$(SETUP) mongosh
	@$(SETUP) tidb
	go test -tags $(TAGS),servers -count 1 -timeout 1h -v -run '^Test$(or $(RUN),On)' ./agent/advisor/inspection ./agent/database/grants

plans-test: testbed ## execution plans, from a dropped index to the advice on each engine (RUN=OnTiDB selects TiDB); needs micromamba
	@$(SETUP) drivers
	@$(SETUP) hypopg
	@$(SETUP) browser
	@$(if $(RUN),$(SETUP) tidb)
	$(SCENARIO_TEST) -v -run '^TestPlans$(RUN)$$'
	$(if $(RUN),,go test -tags $(TAGS),drivers -count 1 -timeout 20m -run '^Test(DriversWithPlans|PlansDoNoHarm)$$' ./cmd/test/drivers)

records-test: testbed ## records against the slow logs and pgAudit, and a trace through PgBouncer in a browser; needs micromamba
	@$(SETUP) gateways
	@$(SETUP) pgaudit
	@$(SETUP) browser
	$(SCENARIO_TEST) -v -run '^TestRecords'

distributed-test: testbed ## the scenarios with TiDB, Vitess, Redis Cluster, sharded MongoDB and PgBouncer; needs micromamba
	@$(SETUP) gateways
	@$(SETUP) tidb
	@$(SETUP) vitess
	@$(SETUP) workloads
	@$(SETUP) browser
	$(SCENARIO_TEST) -v -run '^TestDistributed.*$(RUN)' -skip '$(MEASUREMENTS)'

scheduler-test: ## the scheduler extender, and what fits, with a real kube-scheduler
	@$(SETUP) kube
	$(BUILD) ./cmd/mooring-controller
	go test -tags $(TAGS),kube -count 1 -timeout 20m -run '^TestARealScheduler' ./cmd/test/bench/scale ./cmd/test/bench/fit

runtime-test: ## pins on containerd 1.7 with NRI while containers start and stop
	@$(SETUP) containerd
	$(BUILD) ./cmd/test/e2e/pause
	PATH="$(CACHE)/containerd/usr/bin:$(CACHE)/control/usr/sbin:$(CURDIR)/bin:$$PATH" \
	  go test -tags $(TAGS),containerd -count 1 -timeout 20m -run '^TestPinningOnContainerd17$$' ./cmd/test/e2e/cluster

e2e: vm build ## Mooring on a real one-node Kubernetes cluster (PROFILE=current, middle, legacy or docker; E2EFLAGS="-acts NAME,NAME")
	@$(SETUP) profile $(PROFILE)
	$(BUILD) ./cmd/test/e2e ./cmd/test/e2e/pause
	bin/e2e -profile $(PROFILE) $(E2EFLAGS)

e2e-quick: ## what needs a kubelet: installation, pinning, metrics, a resize, a fault and removal
	$(MAKE) e2e PROFILE=current E2EFLAGS="-acts getting-started,restart,metrics,resize,delay,uninstall"

failover-test: vm build ## drills on CloudNativePG, Galera and Redis Sentinel with two nodes (E2EFLAGS="-acts NAME"); needs micromamba
	@$(SETUP) profile current
	@$(SETUP) operators
	$(BUILD) ./cmd/test/e2e ./cmd/test/e2e/pause
	bin/e2e -profile failover -cpus 1 -memory 3G -timeout 3h $(E2EFLAGS)

##@ Package

DIST = go run ./cmd/internal/dist
LINUX = linux/amd64,linux/arm64
DISTFLAGS = -version '$(VERSION)' $(if $(PLATFORMS),-platforms '$(PLATFORMS)') $(if $(DOWNLOAD_URL),-download-url '$(DOWNLOAD_URL)')

dist: ## write the release artifacts to dist/ (VERSION=v1.2.3 PLATFORMS=linux/amd64 DOWNLOAD_URL=https://...)
	rm -rf dist
	$(DIST) build $(DISTFLAGS)

# Versions that end in "dev" or "-dirty" do not identify the sources, so their images are always rebuilt.
push: ## upload the images of dist/ to REGISTRY=HOST/PATH (REGISTRY_CA=FILE, PLAIN_HTTP=true); builds missing ones
	@test -n '$(REGISTRY)' || { echo 'No registry specified: run make push REGISTRY=registry.example.com/mooring' >&2; exit 2; }
	@test -z '$(filter %dev %-dirty,$(VERSION))' -a -f 'dist/mooring-controller_$(VERSION).oci.tar' || \
	  $(MAKE) --no-print-directory dist PLATFORMS='$(or $(PLATFORMS),$(LINUX))'
	$(DIST) push -version '$(VERSION)' -registry '$(REGISTRY)' -ca '$(REGISTRY_CA)' -plain-http='$(or $(PLAIN_HTTP),false)'

##@ Before a release

# The upgrade test starts from the last release, and benchmarks compare with it. They need a clone with its commit.
RELEASED = v0.9.0
RELEASED_COMMIT = a9982a5f

test-release: GOFLAGS += -count=1
test-release: ## run the suites of the release check that have no valid result; resumes after an interruption (SINCE=REVISION, SUITES="NAME...")
	@$(RUN_SUITES) -run $(SUITES)

vmtest-test: vm ## the runner of the virtual machine, with real guests
	go test -tags $(TAGS),vmhost -count 1 -timeout 30m ./cmd/test/vm/vmtest

go-install-test: ## go install of the programs from a Git URL
	go test -tags $(TAGS),release -count 1 -timeout 30m -run '^TestGoInstall' ./cmd/internal/dist

upgrade-test: ## upgrade from the last release and back during faults and a resize (PROFILE=current or legacy)
	$(MAKE) e2e E2EFLAGS="-from $(RELEASED_COMMIT) $(E2EFLAGS)"

RESIZE_SCENARIOS = ResizesBesideOtherWriters|GrowthAfterANodeLoss|SizesOutlastPodsAndServers|GrowthOnAFullNode

newest-api-test: export MOORING_TEST_APISERVER = $(CURDIR)/bin/kube-apiserver
newest-api-test: testbed ## installation and resizes on the API server of the client libraries' release, which it compiles
	$(LESS_GC) cmd/test/vm/vmtest/newest-apiserver.sh $(MOORING_TEST_APISERVER)
	go test -tags $(TAGS),kube -count 1 -timeout 20m -run '^TestRealAPIServer$$' ./cmd/mooringctl/install
	$(SCENARIO_TEST) -v -parallel 100 -run '^Test($(RESIZE_SCENARIOS))$$'

KUBERNETES = 1.17 1.20 1.24 1.25 1.29 1.30

install-matrix: ## the CLI, Helm, Kustomize and the controller against older API servers (KUBERNETES="1.17 1.20"); needs micromamba
	@$(SETUP) kube
	@for v in $(KUBERNETES); do $(SETUP) kubernetes $$v || exit 1; done
	$(BUILD) ./cmd/mooring-controller
	MOORING_TEST_KUBERNETES='$(KUBERNETES)' go test -tags $(TAGS),kube -count 1 -timeout 40m -run '^TestOlderAPIServers' ./cmd/mooringctl/install

test-crash: vm programs-crash ## every fault while the agent is killed, frozen or replaced (KERNEL=5.10, 6.1 or 6.12)
	bin/vmtest -memory 4G -disk 4G -boots 16 -timeout 180m -kernel $(KERNEL) -- bin/crash $(CRASHFLAGS)

test-crash-v1: vm programs-crash ## the file, disk and freeze rounds of the crash suite on cgroup v1 and Linux 5.10
	@$(SETUP) kernel 5.10
	bin/vmtest -memory 4G -disk 4G -boots 16 -timeout 120m -kernel 5.10 -cgroup 1 -- \
	  bin/crash -only io-error,disk-full,disk-throttle,disk-fill,disk-corruption,io-hang,freeze $(CRASHFLAGS)
	$(if $(CRASHFLAGS),,bin/vmtest -memory 4G -disk 4G -boots 4 -timeout 40m -kernel $(KERNEL) -- bin/crash --host-network)

# The test pins a pod with 1.24 CPUs, so each NUMA node needs two.
systemd-test: vm ## resizes, pins and faults across systemd reloads, with runc and crun on cgroup v2 and v1
	@$(SETUP) node bookworm
	go test -tags $(TAGS),systemd -count 1 -timeout 30m -exec "$(CURDIR)/bin/vmtest -systemd bookworm" ./agent/system/systemd
	for version in 2 1; do \
	  go test -tags $(TAGS),systemd -count 1 -timeout 60m -run '^TestPodsUnderSystemd$$' \
	    -exec "$(CURDIR)/bin/vmtest -systemd bookworm -cpus 4 -timeout 60m -cgroup $$version" ./agent/daemon || exit; \
	done

hosts-test: vm programs-hosts ## the main jobs under the shipped systemd unit, and with only the system calls and BPF programs of Linux 4.19
	@$(SETUP) node postgres
	@$(SETUP) kernel 5.10
	bin/vmtest -timeout 30m -disk 2G -kernel $(KERNEL) -systemd postgres -- bin/hosts -unit deploy/standalone/mooring-agent.service
	bin/vmtest -timeout 30m -disk 2G -kernel 5.10 -cgroup 1 -- bin/hosts

kernel-check: need-root ## the suites for Linux 4.19 on a kernel of your own (KERNEL=./FOLDER; PARTS="jobs demo" selects some)
	@$(KERNEL_CHECK) -n $(PARTS)
	@$(MAKE) --no-print-directory vm programs-hosts programs-demo programs-crash $(if $(filter amd64,$(ARCH)),build)
	@test $(ARCH) != amd64 || $(BUILD) ./cmd/test/e2e ./cmd/test/e2e/pause
	@$(KERNEL_CHECK) $(PARTS)

soak: vm programs-soak ## random resizes, agent kills and faults (SOAKFLAGS="--resizes 100")
	bin/vmtest -cpus 4 -memory 4G -disk 4G -timeout 300m -kernel $(KERNEL) -- bin/soak $(SOAKFLAGS)

servers-test: vm ## the statement probe on servers of three Debian releases and two written in Go; full-size bad input
	@$(SETUP) servers
	MOORING_TEST_MODES=tracepoint go test -tags $(TAGS),kernel,servers -count 1 -timeout 20m -run '^TestStatementsOf(Releases|AServerInGo|FerretDB)$$' ./bpf/probe
	MOORING_TEST_MODES=tracepoint go test -tags $(TAGS),kernel -count 1 -p 1 -timeout 20m -run '^Test(HostileClients|AFloodOfDistinctTexts)$$' ./bpf/probe ./agent/daemon

drivers-test: build ## digests of statements as Python, Node.js and Java drivers send them, with and without TLS; needs micromamba
	@$(SETUP) drivers
	go test -tags $(TAGS),drivers -count 1 -timeout 20m -run '^TestDrivers$$' ./cmd/test/drivers

tidb-test: vm build ## counts of four clients against those of TiDB, with and without TLS, and statement faults on it; needs micromamba
	@$(SETUP) drivers
	@$(SETUP) tidb
	MOORING_TEST_MODES=tracepoint go test -tags $(TAGS),kernel,drivers -count 1 -run '^TestHeldRequestsOfTiDB$$' ./bpf/probe
	go test -tags $(TAGS),drivers -count 1 -timeout 20m -run '^TestDriversOnTiDB$$' ./cmd/test/drivers
	cp $(CACHE)/servers/tidb/bin/tidb-server bin/
	MOORING_TEST_TIDB=$(CURDIR)/bin/tidb-server VMTEST_KERNEL=$(KERNEL) \
	  go test -tags $(TAGS),drivers -count 1 -timeout 20m -exec $(CURDIR)/bin/vmtest -run '^TestStatementFaultsOnTiDB$$' ./cmd/test/drivers

diagnosis-test: vm build ## the wait class and the finding for a throttled disk, with the fentry probe
	VMTEST_KERNEL=$(KERNEL) VMTEST_TIMEOUT=20m \
	  go test -tags $(TAGS),drivers -count 1 -timeout 20m -v -exec $(CURDIR)/bin/vmtest -run '^TestDiagnosisInVM$$' ./cmd/test/drivers

gateways-test: build ## real PgBouncer, Pgpool-II, sharded MongoDB and openGauss's connector; needs micromamba
	@$(SETUP) gateways
	go test -tags $(TAGS),drivers -count 1 -timeout 20m -v -run '^TestGateways$$' ./cmd/test/drivers

monitoring: vm build ## every dashboard panel against a real Prometheus and an agent under load
	@$(SETUP) control
	$(BUILD) ./cmd/test/monitoring
	bin/monitoring

FUZZTIME = 10s

fuzz: ## fuzz every parser (FUZZTIME=1m); needs root, because one runs in the kernel
	@grep -roE '^func Fuzz[A-Za-z0-9]+' --include='*_test.go' . | sort | \
	  while IFS=: read -r file function; do \
	    go test -tags $(TAGS),kernel -run '^$$' -fuzz "^$${function#func }$$" -fuzztime $(FUZZTIME) "$${file%/*}" </dev/null || exit 1; done

##@ Benchmarks

bench: vm build ## overhead and accuracy of the statement probe on this machine
	$(BUILD) ./cmd/test/bench/probe
	bin/probe

bench-hooks: vm build ## the hooks' share of the CPU of PostgreSQL and Redis, against the floor; needs perf (BENCHFLAGS="-seconds 1" is quick)
	$(BUILD) ./cmd/test/bench/probe
	bin/probe -only hooks $(BENCHFLAGS)

BASELINE = bin/mooring-agent-$(RELEASED)

bench-instructions: vm ## instructions that the probe and the servers' own statistics add to a point select (KERNEL=6.12)
	go test -tags $(TAGS),kernel -timeout 30m -run '^$$' -bench '^BenchmarkInstructions$$' -benchtime 1x \
	  -exec "$(CURDIR)/bin/vmtest -icount -cpus 1 -hang 5m -timeout 30m -kernel $(KERNEL)" ./bpf/probe

bench-tls: vm ## the probe's cost per statement without TLS, inside TLS, and with uprobes
	@$(SETUP) engines
	MOORING_TEST_MODES=tracepoint go test -tags $(TAGS),kernel,engines -run '^$$' -bench '^BenchmarkTLS$$' -benchtime 10x ./bpf/probe

bench-cost: vm build $(BASELINE) ## BPF time per statement against the last release; memory (BENCHFLAGS="-pairs 2 -seconds 1" is quick)
	$(BUILD) ./cmd/test/bench/probe
	bin/probe -only cost,growth -baseline $(BASELINE) $(BENCHFLAGS)

bin/mooring-agent-$(RELEASED):
	src=$$(mktemp -d) && trap 'rm -rf "$$src"' EXIT && git archive -o "$$src/src.tar" $(RELEASED_COMMIT) && tar -xf "$$src/src.tar" -C "$$src" && \
	  go build -C "$$src" -o $(CURDIR)/$@ ./cmd/mooring-agent

bench-autoscale: ## autoscaling against VPA on generated traces or TRACES=DIR; then, as root, on real PostgreSQL
	@go run -C cmd/test/bench/autoscale/vpa . -traces '$(abspath $(TRACES))'
	@$(MAKE) --no-print-directory testbed >&2
	@MOORING_TEST_CHART='$(abspath $(CHART))' $(SCENARIO_TEST) -v -run '^TestBenchRecovery$$/$(RUN)'

bench-diagnosis: testbed ## how often the first finding names the cause, with and without a login and TLS (RUN=tls-no-login); needs micromamba
	@$(SETUP) workloads
	@$(SETUP) tidb
	$(SCENARIO_TEST) -v -timeout 0 -run '^TestBenchDiagnosis$$/^$(RUN)'

bench-plans: vm build ## plans and index advice for pgbench, sysbench, Django and the TPC-H queries; needs micromamba
	@$(SETUP) drivers
	@$(SETUP) hypopg
	go test -tags $(TAGS),drivers -count 1 -timeout 30m -v -run '^TestBenchPlans$$' ./cmd/test/drivers

bench-advice: need-root ## index advice for hard statements, judged by real servers (RUN=PostgreSQL, MySQL or MariaDB); needs micromamba
	@$(SETUP) vm
	@$(SETUP) engines
	@$(SETUP) hypopg
	go test -tags $(TAGS),servers -count 1 -timeout 30m -v -run '^TestAdviceOn$(RUN)' ./agent/advisor/planner

bench-index-plan: testbed ## the index plan for WordPress, against all indexes that its single statements get
	@$(SETUP) wordpress
	$(SCENARIO_TEST) -v -run '^TestBenchIndexPlan$$'

bench-pin: vm ## the estimated and the real duration of a NUMA migration, with 10 and 150 backends
	go test -tags $(TAGS),kernel -timeout 30m -run '^$$' -bench '^BenchmarkEstimate$$' -benchtime 1x \
	  -exec "$(CURDIR)/bin/vmtest -icount -hang 5m -timeout 30m -kernel $(KERNEL)" ./agent/resources/placement

bench-history: ## size, CPU, heap and read time of the stored history, with 100 instances and 14 generated days
	@go test -run '^$$' -bench '^BenchmarkHistory$$' -benchtime 1x ./agent/storage/history

bench-node: testbed ## the agent beside 10 and 100 real servers, and against exporters (RUN=10, 100 or exporters)
	@$(SETUP) exporters
	go test -c -o bin/fill-history ./agent/storage/history
	$(SCENARIO_TEST) -v -run '^TestBenchNode$$/^$(or $(RUN),.*)$$'

bench-node-release: testbed bin/mooring-agent-$(RELEASED) ## CPU and memory beside 100 servers, against the last release
	install -D bin/mooring-agent-$(RELEASED) bin/released/mooring-agent
	$(SCENARIO_TEST) -v -run '^TestBenchNodeAgainstRelease$$'

bench-reads: testbed ## every reading command and page, at two sizes, with one user and ten (RUN=usual, or RUN='tenfold records')
	go test -c -o bin/fill-history ./agent/storage/history
	go test -c -o bin/fill-records ./agent/storage/recordstore
	MOORING_TEST_CASES='$(RUN)' $(SCENARIO_TEST) -v -run '^TestBenchReads$$'

bench-fit: testbed ## what fits against kube-scheduler on 500 seeded clusters, and 20 losses of nodes
	go test -tags $(TAGS),kube -count 1 -timeout 30m -v ./cmd/test/bench/fit -clusters 500
	$(SCENARIO_TEST) -v -run '^TestBenchLosses$$'

bench-scale: build ## the controller in a simulated bank of 1,000 and 5,000 nodes (SCALEFLAGS="--rows start,leases")
	@$(SETUP) kube
	$(BUILD) ./cmd/test/bench/scale
	bin/scale $(SCALEFLAGS)

bench-forecast: ## dates of exhaustion on recorded load (TRACES is a folder of CSV files with a time and a value)
	$(BUILD) ./cmd/test/bench/forecast
	bin/forecast $(TRACES)

bench-isolation: vm programs-isolation ## PostgreSQL with noisy neighbors (ISOLATIONFLAGS="-only reads -phase 15s" is quick)
	go test -tags $(TAGS),kernel -run '^$$' -bench '^BenchmarkHundredPods$$' -benchtime 300x ./agent/resources/isolation
	go test -tags $(TAGS),kernel -run '^$$' -bench '^BenchmarkSampler$$' -benchtime 5x ./bpf/runqueue
	bin/vmtest -memory 1G -slow-disk -timeout 3h -kernel $(KERNEL) -out $(CURDIR)/bin -- \
	  bin/isolation -chart $(CURDIR)/bin/isolation.svg $(ISOLATIONFLAGS)

bench-incidents: testbed ## score the diagnosis of live incidents against its record (RUN=OverTLS selects a part); needs micromamba
	@$(SETUP) workloads
	$(SCENARIO_TEST) -v -run '$(call tests,$(INCIDENTS),$(RUN))'

bench-rounds: testbed ## the same for three rounds of reported incidents, and for TiDB (RUN=Round1); needs micromamba
	@$(SETUP) workloads
	@$(SETUP) tidb
	$(SCENARIO_TEST) -v -run '$(call tests,$(ROUNDS),$(RUN))'

# The agent of this measurement does not tell its diagnosis which faults it has injected.
bench-verdicts: LDFLAGS += -X github.com/mooring-dev/mooring/agent/diagnosis/trendbook.hideFaults=yes
bench-verdicts: need-root ## whether any fault leaves the verdict healthy while clients fail
	@$(SETUP) kube
	$(BUILD)blind/ ./cmd/mooring-agent ./cmd/mooring-controller ./cmd/mooringctl
	ln -sfn mooringctl bin/blind/kubectl-mooring
	MOORING_TEST_BIN=$(CURDIR)/bin/blind $(SCENARIO_TEST) -v -run '^TestVerdictsUnderFaults$$'

bench-compare: testbed ## compare on the load traces in TRACES=DIR, on 16 shards, and on 40 real changes; needs micromamba
	@$(SETUP) engines
	$(if $(TRACES),go run ./cmd/test/bench/compare -traces '$(abspath $(TRACES))')
	go test -tags $(TAGS) -run '^$$' -bench 'SixteenShards|ComparisonReads' ./controller/answers/diagnosis ./agent/storage/history
	$(SCENARIO_TEST) -v -run '^TestBenchCompare$$'

bench-bursts: testbed ## whether autoscaling settles under loads with random bursts
	$(SCENARIO_TEST) -v -run '^TestSteadyBurstsSettle$$'

bench-loss: vm ## commits lost by the canary and by an independent client in 20 failovers with 5 to 50 ms of lag
	$(KERNEL_TESTS) loss

bench-inspection: ## an audit of 10,000 tables and 1,000 accounts, and what it costs a client; needs micromamba
	@$(MAKE) --no-print-directory inspection-test RUN=Large

bench-accuracy: vm programs-accuracy ## how precisely faults match their parameters
	bin/vmtest -memory 4G -disk 4G -timeout 15m -kernel $(KERNEL) -- bin/accuracy

##@ Sources

generate: ## regenerate BPF objects, gRPC code, CRDs, dashboards and the reference pages
	@$(SETUP) build
	@mkdir -p bin
	go build -o bin/ google.golang.org/protobuf/cmd/protoc-gen-go google.golang.org/grpc/cmd/protoc-gen-go-grpc
	PATH="$(CACHE)/generators/path:$$PATH" go generate -tags kernel ./bpf/... ./agent/api/agentpb ./cmd/test/bench/probe
	go tool controller-gen object paths=./controller/api/v1alpha1 paths=./agent/api/crdtypes
	go tool controller-gen crd:maxDescLen=400 paths=./controller/api/v1alpha1 output:crd:dir=deploy/crds
	cp deploy/crds/mooring.dev_*.yaml deploy/helm/mooring/crds/
	go test ./exporter -run TestGolden -update
	go test ./deploy ./deploy/monitoring -run '^TestGenerated' -update
	go test ./agent/api/operators ./chaos ./exporter ./deploy ./deploy/monitoring ./cmd/mooringctl/node ./cmd/mooring-agent ./cmd/mooring-controller \
	  -run '^TestReferenceDocs$$' -update

fmt: ## format Go code
	gofmt -w $$(git ls-files '*.go')

lint: ## gofmt, go vet and staticcheck, including tests and code behind build tags
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { gofmt -l $$(git ls-files '*.go'); echo "run make fmt"; exit 1; }
	$(LESS_GC) go vet -tags $(TAGS),$(firstword $(LINT_TAGS)) ./...
	$(LESS_GC) go vet -tags $(TAGS),$(lastword $(LINT_TAGS)) $(V1_PACKAGES)
	$(LESS_GC) go tool staticcheck -tags $(TAGS),$(firstword $(LINT_TAGS)) ./...
	$(LESS_GC) go tool staticcheck -tags $(TAGS),$(lastword $(LINT_TAGS)) $(V1_PACKAGES)

verify: generate lint ## regenerate and check that nothing differs from what is committed
	@go mod tidy -diff
	@git diff --exit-code -- . || { echo "generated files are stale: run make generate and commit"; exit 1; }

tools: ## fetch the virtual machine and the code generators now instead of on first use
	@$(SETUP) all

clean: ## remove what was built; the cache directory stays
	rm -rf bin dist
