# Everything the project does, one target each. `make help` lists them.

SHELL := bash
GO    ?= go
TOOL  := $(GO) tool -modfile=$(CURDIR)/hack/tools/go.mod

# Modules of their own keep heavy dependencies out of the library's go.mod. Each finds the library by a replace directive.
# hack/tools, hack/envtest and hack/binary have no Go files, only tools.
NESTED := $(filter-out hack/tools hack/envtest hack/binary,$(patsubst %/go.mod,%,$(wildcard */*/go.mod)))
# A go.work on this machine would select other versions than users of the library get.
export GOWORK := off
# A test that finds no redis-server fails, and is not skipped.
export REDISTEST_REQUIRED := 1
# By default the race detector delays the exit of each process by a second.
export GORACE ?= atexit_sleep_ms=0
# miniredis makes a new interpreter for each call of a script.
test test-long test-versions test-servers sim mutants: export GOGC ?= 400

TAGS := long,model,envtest,kind,kubelet,chaos,soak,servers,kvrocks,compat,tutorial,container
# The slowest of the long tests have the constraint !gate.
LONG_TAGS := $(if $(filter core,$(PART)),long gate,long)
# `make test` runs the packages of the product, and `make test-long` all others.
SUITES  = $(shell GOWORK=off $(GO) list -tags '$(LONG_TAGS)' ./test/... ./examples/... ./hack/... ./internal/testkit/...)
# The slowest come first, so that none of them runs alone at the end.
SLOWEST := $(addprefix github.com/ndyakov/go-redlock/,redlock cmd/redlock resourcelock election cronjob)
PRODUCT = $(SLOWEST) $(filter-out $(SLOWEST) $(SUITES),$(shell GOWORK=off $(GO) list ./...))
# Many tests wait, so more packages run than there are cores.
USUAL := -vet=off -shuffle=on -timeout 15m -p 6
# The Lua interpreter of miniredis shares nothing between goroutines, and with the race detector it would take most of the time.
RACE := -race -gcflags=github.com/yuin/gopher-lua/...=-race=false
# The manager of controller-runtime has a data race on its shutdown timeout if a Runnable fails while the elector gives up. Our lock is
# such a Runnable. test/envtest checks that package for all other races.
RACE += -gcflags=sigs.k8s.io/controller-runtime/pkg/manager=-race=false
# Since Go 1.27 the race detector misses the allocations of such a package, and then reports false races. This switch restores the former
# allocator. It is left out for Go 1.25, which refuses it.
test test-race: export GOEXPERIMENT ?= $(shell GOEXPERIMENT=nosizespecializedmalloc $(GO) env GOEXPERIMENT 2>/dev/null)

TESTFLAGS ?=
SEEDS     ?= 1000
PLANS     ?= 8
MINUTES   ?= 5
MORE      ?= 1
FUZZTIME  ?= 2m
BENCH     ?= .
BENCHTIME ?= 1s
COUNT     ?= 1
RUN       ?=
STAGES    ?=
OUTAGE    ?= 0
# Less than the limit of the scheduled job, so that a test that hangs shows its goroutines.
LONG      := 5h

.DEFAULT_GOAL := help

.PHONY: help
help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  %-20s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

.PHONY: test
test: redis-server c-compiler ## the quick tests of every product package, with the race detector and real redis-server processes
	$(GO) test $(USUAL) $(RACE) $(TESTFLAGS) $(PRODUCT)
	@set -e; for module in $(filter integrations/%,$(NESTED)); do $(GO) -C $$module test $(USUAL) $(RACE) $(TESTFLAGS) ./...; done

.PHONY: test-long
test-long: redis-server prometheus sqlite3 interpreters tini systemd-analyze ## the tests with the build tag long, which need other programs or much time, the examples, and the suites in test/ (PART=core: without the slowest)
	@GO="$(GO)" hack/test-long.sh -tags '$(LONG_TAGS)' $(USUAL) $(TESTFLAGS)
	$(GO) test -tags '$(LONG_TAGS)' $(USUAL) -p 3 $(TESTFLAGS) $(SUITES)
	$(GO) -C examples/cron test $(USUAL) $(TESTFLAGS) ./...

# The race detector slows the simulations severalfold, so they get more time. test-servers runs test/clients with it.
.PHONY: test-race
test-race: c-compiler ## the same with the race detector
	@$(MAKE) --no-print-directory test-long TESTFLAGS="$(RACE) -timeout 30m $(TESTFLAGS)" SUITES="$(filter-out %/test/clients,$(SUITES))"

.PHONY: test-versions
test-versions: redis-server ## the library with the newest go-redis, client-go and controller-runtime (UPDATE=1: look for newer ones), and the oldest Go; downloads the Go that client-go needs
	@GO="$(GO)" hack/test-versions.sh $(TESTFLAGS)

.PHONY: test-compat
test-compat: redis-server ## the API, the command and operators against the released commits (PART=newest or older); needs the kube-apiserver of test-envtest
	@GO="$(GO)" hack/test-compat.sh $(TESTFLAGS)

.PHONY: test-all
test-all: test test-long ## test and test-long

.PHONY: redis-server
redis-server: ## install redis-server if it is missing: on Debian as root; elsewhere say how
	@hack/ensure-redis.sh

.PHONY: prometheus
prometheus: ## the same for promtool and prometheus, which test the alerts and the dashboard
	@hack/ensure.sh promtool prometheus

.PHONY: interpreters
interpreters: ## the same for python3, node and curl, which test examples/sidecar
	@hack/ensure.sh python3 python3
	@hack/ensure.sh node nodejs
	@hack/ensure.sh curl curl

.PHONY: chromium
chromium: ## the same for a browser
	@hack/ensure.sh chromium chromium fonts-inter

.PHONY: sqlite3
sqlite3: ## the same for sqlite3, which examples/run uses
	@hack/ensure.sh sqlite3 sqlite3

.PHONY: tini
tini: ## the same on Linux for tini, the control in the tests of redlock run
	@[ "$$(uname)" != Linux ] || hack/ensure.sh tini tini

.PHONY: systemd-analyze
systemd-analyze: ## the same on Linux for systemd-analyze, which checks the unit in docs/command.md
	@[ "$$(uname)" != Linux ] || hack/ensure.sh systemd-analyze systemd

.PHONY: haproxy
haproxy: ## the same for HAProxy, which the failovers use
	@hack/ensure.sh haproxy haproxy

.PHONY: c-compiler
c-compiler: ## the same for a C compiler, which the race detector needs, except on macOS
	@[ "$$($(GO) env GOOS)" = darwin ] || hack/ensure.sh $(firstword $(shell $(GO) env CC)) gcc libc6-dev

.PHONY: cover
cover: redis-server prometheus sqlite3 interpreters tini systemd-analyze ## statement coverage of all tests together; leaves cover.out
	$(GO) test -tags long -timeout 9m -p 2 -coverpkg=./... -coverprofile=cover.out ./...
	@$(GO) tool cover -func=cover.out | tail -n 1
	@echo "line by line: go tool cover -html=cover.out"

.PHONY: lint
lint: ## gofmt, vet, staticcheck, go.mod, the rules on imports, and the texts of the mutants
	@files=$$(gofmt -l .) || exit 1; \
		if [ -n "$$files" ]; then echo "not formatted (run: make fmt): $$files"; exit 1; fi
	@GO="$(GO)" hack/check-imports.sh
	$(GO) run ./hack/mutants -check
	$(GO) -C hack/binary mod tidy -diff
	@set -e; for module in . $(NESTED); do \
		echo "checking $$module"; \
		(cd $$module && $(GO) mod tidy -diff && $(GO) vet -tags $(TAGS) ./... && $(TOOL) staticcheck -tags $(TAGS) ./...); \
	done

.PHONY: fmt
fmt: ## format the sources
	gofmt -w .

.PHONY: sim
sim: ## simulate SEEDS plans of faults in virtual time (SEEDS=1000), or replay one with its timeline (SEED=n)
	$(GO) test ./test/sim/... -vet=off -count=1 -timeout $(LONG) $(if $(SEED),-seed $(SEED) -v,-seeds $(SEEDS)) $(TESTFLAGS)
	$(if $(SEED),,$(GO) test ./cronjob -vet=off -count=1 -run '^TestEachTickIsAccountedForOnce$$' -law.seeds 24 $(TESTFLAGS))

.PHONY: model
model: ## visit every state of a small Redlock, with MORE faults than the tests allow (MORE=1), and of OrLease
	$(GO) test -tags long,model ./test/model -vet=off -count=1 -timeout $(LONG) -v -more $(MORE) $(TESTFLAGS)
	$(GO) test -tags model ./test/model/twostores -vet=off -count=1 -v $(TESTFLAGS)

.PHONY: mutants
mutants: redis-server ## break the library in one place at a time, and check that the tests find it
	$(GO) run ./hack/mutants

.PHONY: fuzz
fuzz: ## fuzz every parser for FUZZTIME (FUZZTIME=2m, RUN=regexp: some); the other targets run only the seeds
	@GO="$(GO)" FUZZTIME="$(FUZZTIME)" RUN='$(value RUN)' hack/fuzz.sh $(TESTFLAGS)

.PHONY: chaos
chaos: redis-server c-compiler ## kill, freeze, throttle and disconnect real processes, with clocks that jump, also on Cluster and Sentinel (PLANS=8, or SEED=n); Linux
	$(GO) test -tags chaos -race -vet=off ./test/chaos -count=1 -parallel 4 -timeout $(LONG) $(if $(SEED),-seed $(SEED) -v,-seeds $(PLANS)) $(TESTFLAGS)

.PHONY: soak
soak: redis-server ## three processes with elections, shards, jobs and locks, and a fault of Redis every minute (MINUTES=5); Linux
	$(GO) test -tags chaos,soak -vet=off ./test/chaos -count=1 -timeout $$(($(MINUTES) + 10))m -v -run '^TestSoak' -minutes $(MINUTES) $(TESTFLAGS)

.PHONY: test-servers
test-servers: redis-server c-compiler ## leases and elections on Redis 8.8, Valkey 9.1 and Kvrocks; over TLS, on Cluster and Sentinel while they fail over, with unusual clients
	@GO="$(GO)" hack/test-servers.sh $(TESTFLAGS)

.PHONY: test-container
test-container: redis-server tini ## the command as the first process of a PID namespace; Linux, as root or with permission to create a user namespace
	$(GO) test -tags container -vet=off ./cmd/redlock -count=1 -timeout 15m -run '^TestContainer' $(TESTFLAGS)

.PHONY: test-ui
test-ui: redis-server chromium ## the page of redlock ui in a real browser
	$(GO) -C hack/ui test -vet=off -count=1 $(TESTFLAGS) ./...

.PHONY: ui-screenshots
ui-screenshots: redis-server chromium ## take the screenshots in docs/ui, after nine minutes of history
	$(GO) -C hack/ui test -count=1 -timeout 20m -run Screenshots -screenshots $(CURDIR)/docs/ui -history 9m .

.PHONY: test-envtest
test-envtest: redis-server c-compiler ## managers, Leases, fencing and the cron controller with a real kube-apiserver (PART=core or rest); from conda-forge, or built once in 15 minutes
	@GO="$(GO)" hack/test-envtest.sh $(TESTFLAGS)

.PHONY: test-baddays
test-baddays: redis-server ## short failure scenarios with that kube-apiserver; fails when one costs more than with a Lease
	@GO="$(GO)" SUITE=baddays hack/test-envtest.sh $(TESTFLAGS)

.PHONY: test-kind
test-kind: ## the example's manifests end to end in a kind cluster; needs Docker and kind, see test/kind/README.md
	@GO="$(GO)" hack/test-kind.sh $(TESTFLAGS)

.PHONY: test-kind-offline
test-kind-offline: ## the same without a container registry: builds the nodes too (Debian, root; 30 minutes, then 13)
	@GO="$(GO)" hack/kind/offline.sh hack/test-kind.sh $(TESTFLAGS)

.PHONY: test-tutorial
test-tutorial: redis-server ## follow docs/tutorial.md in a kind cluster; needs Docker, or what test-kind-offline needs
	@GO="$(GO)" hack/test-tutorial.sh $(TESTFLAGS)

.PHONY: test-kind-processes
test-kind-processes: redis-server c-compiler ## the scenarios that need no kubelet, with processes and a real kube-apiserver
	@GO="$(GO)" SUITE=kind hack/test-envtest.sh $(TESTFLAGS)

BENCHED = $(sort $(dir $(shell grep -rl --include='*_test.go' --exclude-dir=hack '^func Benchmark' .)))

.PHONY: bench
bench: redis-server ## run the benchmarks (BENCH=regexp BENCHTIME=1s COUNT=1)
	$(GO) test -vet=off -run '^$$' -bench '$(BENCH)' -benchmem -benchtime $(BENCHTIME) -count $(COUNT) -p 1 $(BENCHED)

.PHONY: bench-smoke
bench-smoke: ## run every benchmark once
	@$(MAKE) --no-print-directory bench BENCHTIME=1x

.PHONY: bad-days
bad-days: redis-server ## what outages cost an operator with a Lease, Redis or both, 35 minutes; writes docs/benchmarks.md and test/baddays/results.md (a try: RUN=regexp OUTAGE=20s)
	assets=$$(GO="$(GO)" hack/envtest/servers.sh) && KUBEBUILDER_ASSETS=$$assets $(GO) test -tags envtest ./test/baddays -vet=off -count=1 \
		-timeout 1h -v -run '^TestBadDays$$' -page $(CURDIR)/docs/benchmarks.md -details $(CURDIR)/test/baddays/results.md \
		-rows '$(value RUN)' -outage $(OUTAGE) $(TESTFLAGS)

.PHONY: bench-peers
bench-peers: redis-server ## compare with etcd, a Kubernetes Lease and lock libraries, 15 minutes (RUN=regexp: a part); writes docs/benchmarks.md and hack/bench/README.md
	cd hack/bench && $(GO) run . -page ../../docs/benchmarks.md -details README.md -run '$(RUN)'

.PHONY: bench-peers-check
bench-peers-check: redis-server ## the same in a few minutes; fails when a limit is missed by more than half
	cd hack/bench && $(GO) run . -short -check

# Not with the race detector: it finds one in a peer.
.PHONY: bench-peers-test
bench-peers-test: redis-server ## test these benchmarks
	cd hack/bench && $(GO) test -vet=off -shuffle=on $(TESTFLAGS) ./...

.PHONY: demo
demo: ## replicas compete on an embedded Redis, the leader is stopped, then killed
	$(GO) run ./examples/controller

.PHONY: demo-redis
demo-redis: redis-server ## the same on one real redis-server, then on three (Redlock)
	hack/demo-redis.sh

.PHONY: demo-shards
demo-shards: ## replicas share the objects of a controller, one is killed, another joins
	$(GO) run ./examples/sharded-controller

.PHONY: ci
ci: ## what a pull request must pass, at most 15 minutes on two cores (STAGES=all: everything; or STAGES="lint test")
	.ci/run $(STAGES)

.PHONY: release-check
release-check: ## check the committed sources before a tag (STRICT=1: like the release workflow)
	@GO="$(GO)" STRICT="$(STRICT)" hack/release/check.sh

.PHONY: release-build
release-build: ## the binaries of a release and their checksums, into dist/
	@GO="$(GO)" hack/release/build.sh dist

.PHONY: clean
clean: ## remove the files of tests: cover.out, cached results
	rm -f cover.out
	$(GO) clean -testcache
