# Everything a developer runs. `make` alone says what there is.
SHELL := /bin/bash
BIN   := .bin
GO    ?= go
# Data, and address, of `make run`.
DATA  ?= scribe-data
S3DATA ?= scribe-s3
FUZZTIME ?= 60s
SEEDS ?= 2000
OPS ?= 10000
QUIET ?= 1h
# More flags for `make bench-peers` and `make pgo`.
PEERS ?=
# The tests that need root, other programs or much time.
TAGS := alerts,containers,netns,proxies,regions,runbook,upgrade
# The module judges needs a newer Go than the ledger does. The go command fetches it.
JUDGES_GO ?= GOTOOLCHAIN=go1.27.3 $(GO)

.PHONY: help
help: ## this list
	@grep -hE '^[a-z0-9-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 13

.PHONY: build
build: ## build scribe-node and scribe into .bin
	@mkdir -p $(BIN)
	$(GO) build -o $(BIN)/ ./cmd/...

# What `make dist` builds, and where. Without DIST_VERSION, git tells the version. docs/getting-started/install.md has more.
PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
DIST ?= dist

.PHONY: dist
dist: ## archives, .deb, .rpm, SBOMs and checksums for PLATFORMS, in DIST (dist)
	CGO_ENABLED=0 $(GO) run -C internal/tools/dist -trimpath . -source "$(CURDIR)" -out "$(DIST)" -platforms "$(PLATFORMS)" \
	  -version "$(DIST_VERSION)" -maintainer "$(MAINTAINER)"

.PHONY: packages
packages: ## the .deb and .rpm under systemd in a new Debian root (needs root, debootstrap, systemd-container, iproute2); PACKAGES takes flags
	CGO_ENABLED=0 $(GO) test -C internal/tools/dist -trimpath -tags packages -count 1 -v -timeout 40m $(PACKAGES)

ARCH ?= $(shell $(GO) env GOARCH)
BUILD_IMAGE = deploy/container/build.sh $(BIN)/image/*.tar.gz

.PHONY: image
image: ## the container image for ARCH, as the OCI archive .bin/scribe-image.tar (needs buildah)
	$(MAKE) dist PLATFORMS=linux/$(ARCH) DIST=$(BIN)/image
	$(BUILD_IMAGE) $(BIN)/scribe-image.tar

.PHONY: containers
containers: image $(BIN)/versitygw ## lint the compose file and the chart, and run their nodes as folders (needs root; see docs/operations/containers.md)
	$(BUILD_IMAGE) $(BIN)/image/again.tar && cmp $(BIN)/image/again.tar $(BIN)/scribe-image.tar
	PATH="$$PATH:/usr/sbin:$(abspath $(BIN))" $(GO) test ./deploy/container -tags containers -count 1 -v

.PHONY: run
run: build ## build and run a one-node ledger on 127.0.0.1:8001
	@exec $(BIN)/scribe-node --data-dir $(DATA)

.PHONY: cluster
cluster: build ## build and run three local nodes on 127.0.0.1:8001 to 8003; with SECURE=1 over TLS, and with an admin key
	@exec $(BIN)/scribe-cluster --node $(BIN)/scribe-node --data $(DATA) $(if $(SECURE),--secure)

.PHONY: demo
demo: build ## store, kill, restart, seal, read back and prove a real tree of files
	$(BIN)/scribe-demo --node $(BIN)/scribe-node --tree "$$($(GO) env GOROOT)/src"

.PHONY: demo-s3
demo-s3: build $(BIN)/versitygw ## the demo through an S3 server: tier, delete all local segments, read all back from S3, prove
	@SCRIBE_TIER_POLICY_MIN_AGE=0 SCRIBE_TIER_POLICY_FETCH_READS=0 $(GO) run ./internal/storage/s3test/run -data '' -port 0 -- \
	  $(BIN)/scribe-demo --cold --node $(BIN)/scribe-node --tree "$$($(GO) env GOROOT)/src"

.PHONY: s3
s3: $(BIN)/versitygw ## run an S3 server with buckets on 127.0.0.1:7070, data in S3DATA (scribe-s3), until Ctrl-C
	@$(GO) run ./internal/storage/s3test/run -data $(S3DATA)

# The end-to-end tests take longest and mostly wait, so they begin first, and four at a time.
.PHONY: test
test: $(BIN)/versitygw ## all tests
	$(GO) test -timeout 20m -parallel 4 ./internal/test/e2e ./...

.PHONY: test-minio
test-minio: $(BIN)/minio ## the tests of the S3 store once more, against MinIO (the first time it is built: minutes)
	$(GO) test ./tier/objstore/s3store -count 1 -timeout 20m -args -s3 minio

$(BIN)/minio: internal/tools/minio/go.mod
	@mkdir -p $(BIN)
	$(GO) build -C internal/tools/minio -o ../../../$(BIN)/minio github.com/minio/minio
	@touch $@

.PHONY: race
race: $(BIN)/versitygw ## all tests under the race detector
	$(GO) test -race -timeout 40m ./...

.PHONY: e2e
e2e: ## the end-to-end tests in full: 30 leaders killed, 100,000 operations under faults, 1 GiB to catch up
	@mkdir -p $(BIN)
	$(GO) test ./internal/test/e2e -v -timeout 60m -artifacts -outputdir $(BIN) -kills 30 -operations 100000 -catchup 1024

.PHONY: prism
prism: ## the contract test through Prism, a proxy that validates against openapi.yaml (needs npm)
	npm install --prefix $(BIN)/prism --ignore-scripts --no-audit --no-fund @stoplight/prism-cli@5.14.2
	$(GO) test ./internal/test/e2e -run '^TestContract$$' -count 1 -v -prism $(abspath $(BIN))/prism/node_modules/.bin/prism

.PHONY: proxies
proxies: ## the configurations of docs/operations/proxies.md in rolling restarts under load (needs nginx and haproxy)
	PATH="$$PATH:/usr/sbin" $(GO) test ./internal/test/e2e -tags proxies -run '^TestProxies' -count 1 -v

# The commit of the release before.
OLDER ?= 44033c1

.PHONY: upgrade
upgrade: $(BIN)/older/$(OLDER)/scribe-node ## the release before, upgraded node by node and back under load; UPGRADE=-quiet judges the pauses too
	$(GO) test ./internal/test/e2e -tags upgrade -run '^TestUpgradeAndBack$$' -count 1 -v -older $(abspath $(<D)) $(UPGRADE)

$(BIN)/older/%/scribe-node:
	set -e -o pipefail; src=$$(mktemp -d); trap 'rm -rf "$$src"' EXIT; \
	  git archive $* | tar -x -C "$$src"; $(GO) build -C "$$src" -o $(abspath $@) ./cmd/scribe-node

.PHONY: alerts
alerts: $(BIN)/older/$(OLDER)/scribe-node $(BIN)/versitygw ## test the alert rules, and make each fire and end on a real cluster; DRILL names one (needs prometheus)
	promtool test rules deploy/prometheus/alerts_test.yml
	$(GO) test ./internal/test/e2e -tags alerts -run '^TestDrill$(DRILL)' -count 1 -parallel 6 -timeout 20m -v -older $(abspath $(<D))

.PHONY: alerts-quiet
alerts-quiet: $(BIN)/versitygw ## QUIET (1h) of ordinary load, in which no alert may fire (needs prometheus)
	$(GO) test ./internal/test/e2e -tags alerts -run '^TestNoAlert' -count 1 -timeout 0 -v -ordinary $(QUIET)

.PHONY: discovery
discovery: ## clusters form themselves: in 10,000 simulated worlds, and 200 times in network namespaces (needs root and iproute2)
	$(GO) test ./internal/cluster/discovery -run '^TestSimulated' -count 1 -seeds 5000
	PATH="$$PATH:/usr/sbin" $(GO) test ./internal/test/e2e -tags netns -run '^TestNetns' -count 1 -v -timeout 30m

.PHONY: runbook
runbook: ## all steps of docs/runbook.md on real clusters, also with a full disk and a wrong clock (needs root)
	$(GO) test ./internal/test/e2e -tags runbook -run '^TestRunbook|^TestRecover(Alone|Moved)' -count 1 -v

.PHONY: regions
regions: ## regions behind slow lines at full size: lag, backlog, fail-over and back; REGIONS takes flags of go test
	$(GO) test ./internal/test/e2e -tags regions -run '^TestRegions' -count 1 -v -timeout 60m $(REGIONS)

.PHONY: judges
judges: build ## Tessera, torchwood, litewitness and sumdb check real clusters; JUDGES takes flags of go test
	$(JUDGES_GO) build -C internal/test/interop -o ../../../$(BIN)/judges/ tool
	$(JUDGES_GO) vet -C internal/test/interop ./...
	$(JUDGES_GO) test -C internal/test/interop -count 1 -parallel 8 -timeout 20m $(JUDGES)

.PHONY: sim
sim: ## SEEDS (2000) simulated clusters under faults, 100 s each, and 10,000 checks of every property of raft
	@mkdir -p $(BIN)
	$(GO) build -o $(BIN)/scribe-sim ./internal/test/sim/run
	$(BIN)/scribe-sim -seeds $(SEEDS)
	$(GO) test ./raft -run TestProperty -rapid.checks=10000 -timeout 30m

.PHONY: metamorphic
metamorphic: ## OPS (10000) random operations on ledgers set up in different ways, every answer compared
	$(GO) test ./internal/test/sim -run '^TestMetamorphic$$' -v -timeout 60m -args -metamorphic.ops $(OPS)

.PHONY: mutants
mutants: ## plant the bugs of sim/mutations one at a time: the simulator or a test must notice each
	$(GO) run ./internal/test/sim/mutations/run

.PHONY: check
check: format vet staticcheck portable test-dist race ## what a change must pass: format, vet, staticcheck, other systems, floors, race tests

.PHONY: format
format:
	@out=$$(gofmt -l $$(git ls-files -co --exclude-standard '*.go')); \
	  if [ -n "$$out" ]; then echo "not formatted (gofmt -w):"; echo "$$out"; exit 1; fi

.PHONY: vet
vet:
	$(GO) vet -tags $(TAGS) ./...
	$(GO) vet -C bench/cold ./...

.PHONY: test-dist
test-dist: ## vet and test the program behind `make dist`, a module of its own
	$(GO) vet -C internal/tools/dist -tags packages .
	$(GO) test -C internal/tools/dist .

.PHONY: portable
portable: ## build the command-line client for Windows and macOS, without optimising it
	GOOS=windows $(GO) build -gcflags 'all=-N -l -dwarf=false' -o /dev/null ./cmd/scribe
	GOOS=darwin $(GO) build -gcflags 'all=-N -l -dwarf=false' -o /dev/null ./cmd/scribe

.PHONY: staticcheck
staticcheck: $(BIN)/staticcheck
	$(BIN)/staticcheck -tags $(TAGS) ./...

$(BIN)/staticcheck: internal/tools/go.mod
	@mkdir -p $(BIN)
	$(GO) build -C internal/tools -o ../../$(BIN)/staticcheck honnef.co/go/tools/cmd/staticcheck

$(BIN)/versitygw: internal/tools/go.mod # what the tests run S3 against; they build it themselves when it is not there
	@mkdir -p $(BIN)
	$(GO) build -C internal/tools -o ../../$(BIN)/versitygw github.com/versity/versitygw/cmd/versitygw
	@touch $@

.PHONY: fuzz
fuzz: ## every fuzz target for FUZZTIME (60s)
	@set -e; for pkg in $$($(GO) list ./...); do \
	  for target in $$($(GO) test -list '^Fuzz' $$pkg | grep ^Fuzz || true); do \
	    echo "$$pkg $$target"; $(GO) test -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1s $$pkg; \
	  done; done

.PHONY: bench
bench: ## all Go benchmarks; see docs/reference/benchmarks.md
	$(GO) test -run '^$$' -bench . -benchmem ./...

.PHONY: load
load: build ## HTTP load against the node and a bare handler, side by side (needs wrk)
	$(GO) run ./bench/load --node $(BIN)/scribe-node

.PHONY: bench-peers
bench-peers: ## Scribe, etcd, Redis and a bare handler in turns for 5 minutes, written into docs/reference/benchmarks.md (needs redis-server)
	$(GO) run -C bench/peers . -rows goals -drivers scribe,etcd,redis,bare -window 1250ms -warm 250ms -half 3 -docs $(abspath docs/reference) $(PEERS)

.PHONY: pgo
pgo: ## make cmd/scribe-node/default.pgo, which guides the compiler, from profiles of nodes under that load
	rm -rf $(BIN)/profiles
	$(GO) run -C bench/peers . -rows goals -drivers scribe -rounds 1 -window 5s -profile $(abspath $(BIN))/profiles $(PEERS)
	$(GO) tool pprof -proto -output cmd/scribe-node/default.pgo $(BIN)/profiles/*.pprof

.PHONY: soak
soak: build ## an hour of checked, mixed load on a node: its last ten minutes against its first ten; SOAK takes flags
	$(GO) build -o $(BIN)/ ./bench/bare ./bench/soak
	@exec $(BIN)/soak -node $(BIN)/scribe-node -bare $(BIN)/bare $(SOAK)

.PHONY: cover
cover: ## test coverage by package
	$(GO) test -coverprofile=cover.out ./... && $(GO) tool cover -func=cover.out | tail -1

.PHONY: clean
clean: ## remove what was built
	rm -rf $(BIN) dist cover.out
