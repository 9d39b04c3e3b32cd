# Developer tasks. `make` lists the common ones, and `make help-all` lists all.
SHELL := /bin/bash
BIN   := .bin
GO    ?= go
# Data directories of `make run`, `make cluster` and `make s3`.
DATA  ?= scribe-data
S3DATA ?= scribe-s3
FUZZTIME ?= 60s
SEEDS ?= 2000
# The first seed of a simulation.
FROM ?= 1
OPS ?= 10000
QUIET ?= 1h
# Extra flags for `make bench-peers` and `make load`.
PEERS ?=
# Build tags of the tests that need root, other programs or a long time.
TAGS := alerts,benthos,containers,disaster,etcd,identities,java,keyservices,large,netns,proxies,regions,runbook,sdk,sql,upgrade,years
# With -trimpath, all checkouts and the test of `go install` share one build cache.
export GOFLAGS := $(shell $(GO) env GOFLAGS) -trimpath
# By default, a program built with -race waits a second before it exits, and the tests run thousands.
export GORACE ?= atexit_sleep_ms=0
# The interop module needs a newer Go than the main module. The go command downloads it.
INTEROP_GO ?= GOTOOLCHAIN=go1.27.3 $(GO)
# The programs that the checks install or build. Those on the caller's PATH take precedence.
TOOLS := $(BIN)/tools
export PATH := $(PATH):/usr/sbin:$(abspath $(TOOLS))

COMMON_TARGETS := build run cluster lint test test-slow test-e2e test-sdk ci release-check nightly help-all
FORMAT_HELP := sed -E 's/^\#\# (.*)/\n\1:/; s/^([a-z0-9-]+):.*\#\# /  \1\t/' | expand -t 22

.PHONY: help
help: ## list the common targets
	@for target in $(COMMON_TARGETS); do grep -hE "^$$target:.*## " $(MAKEFILE_LIST); done | $(FORMAT_HELP)

.PHONY: help-all
help-all: ## list all targets
	@grep -hE '^([a-z0-9-]+:.*)?## ' $(MAKEFILE_LIST) | $(FORMAT_HELP)

## Build and run

.PHONY: build
build: ## build scribe-node and scribe into .bin
	@mkdir -p $(BIN)
	$(GO) build -o $(BIN)/ ./cmd/...

# Platforms and output directory of `make dist`. DIST_VERSION overrides the version of the source.
# docs/getting-started/install.md has more.
PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
DIST ?= dist

.PHONY: dist
dist: ## build archives, .deb, .rpm, SBOMs and checksums for PLATFORMS, in DIST (dist)
	CGO_ENABLED=0 $(GO) run -C internal/tools/dist -trimpath . -source "$(CURDIR)" -out "$(DIST)" -platforms "$(PLATFORMS)" \
	  -version "$(DIST_VERSION)" -maintainer "$(MAINTAINER)"

ARCH ?= $(shell $(GO) env GOARCH)
BUILD_IMAGE = deploy/container/build.sh $(BIN)/image/*.tar.gz

.PHONY: image
image: ## build the container image for ARCH, as the OCI archive .bin/scribe-image.tar (needs buildah)
	$(MAKE) dist PLATFORMS=linux/$(ARCH) DIST=$(BIN)/image
	$(BUILD_IMAGE) $(BIN)/scribe-image.tar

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
demo-s3: build $(BIN)/versitygw ## run the demo with S3: upload, delete all local segments, read back and prove
	@SCRIBE_TIER_POLICY_MIN_AGE=0 SCRIBE_TIER_POLICY_FETCH_READS=0 $(GO) run ./internal/storage/s3test/run -data '' -port 0 -- \
	  $(BIN)/scribe-demo --cold --node $(BIN)/scribe-node --tree "$$($(GO) env GOROOT)/src"

.PHONY: s3
s3: $(BIN)/versitygw ## run an S3 server with buckets on 127.0.0.1:7070, data in S3DATA (scribe-s3), until Ctrl-C
	@$(GO) run ./internal/storage/s3test/run -data $(S3DATA)

.PHONY: console
console: ## rebuild the web console's bundle, which scribe-node embeds (needs Node.js)
	@$(CONSOLE_MAKE) build

SITE ?= $(BIN)/site
SITE_MAKE = $(MAKE) -C internal/tools/site COMMANDS=$(abspath $(BIN))/commands.json SITE=$(abspath $(SITE))

.PHONY: site
site: ## build the documentation as a searchable site in SITE (.bin/site), and check its links (needs Node.js)
	@mkdir -p $(BIN)
	$(GO) test -vet=off ./cmd/scribe -run '^TestEveryCommandHasAReference$$' -count 1 -reference $(abspath $(BIN))/commands.json
	@$(SITE_MAKE) build

.PHONY: clean
clean: ## remove build outputs
	rm -rf $(BIN) dist cover.out

## Tiers of checks

# Every check below belongs to one of these scripts, or docs/internals/testing.md lists it as manual.
# TestEveryCheckHasATier in internal/test/repo enforces that.

.PHONY: ci
ci: ## run the checks that every change must pass
	.ci/run

.PHONY: release-check
release-check: ## decide whether this commit can be released (needs root); CONTINUE=1 skips the stages that it has passed
	.ci/release-check $(if $(filter-out 0,$(CONTINUE)),--continue)

MINUTES ?= 60

.PHONY: nightly
nightly: ## search for new faults for MINUTES (60) with new seeds, fuzz targets and mutations
	.ci/nightly $(MINUTES) $(NIGHT)

## Tests and checks

# The Go tests have three sizes. `make test` is the quick one. `make test-slow` has the other tests that
# every change must pass, and `make test-long` has the rest.
E2E := ./internal/test/e2e
SIM := ./internal/test/sim
# The end-to-end suites other than smoke, forward, gateway, java, sdk and sql, slowest first.
SUITES ?= cluster security storage regions keys docs api cli alerts tracing

# These packages and tests take the most CPU time, or need the S3 server, which is slow to build.
SLOW_PACKAGES := $(SIM)/regional ./internal/test/model ./tier/objstore/s3store \
  ./embedded ./internal/admin/fsck ./internal/admin/reconcile ./bench/% ./examples/% $(E2E)/forward $(E2E)/gateway
SLOW_TESTS := TestCrashAtEveryStepOfStart TestCrashAtEveryStepOfRestore TestFullMemberRecoversAfterOutage \
  TestLedgerOutgrowsUnequalDisks TestScrubRespectsRate TestSnapshotFitsSmallerDisk TestPortable \
  TestMatrixDetectsWrongPermissions TestCopyThroughThrottledBucket TestRestore TestRestoreErrors TestTierOnS3 \
  TestStrandedFollowerRecovers TestFullFollowerVotes TestFullFollowerPausesCompactionsForAWhile
# The tests in files named *_node_test.go start real nodes, and are slow as well.
NODE_TEST_FILES := $(wildcard */*_node_test.go internal/*/*/*_node_test.go)
NODE_TESTS := $(filter-out func,$(shell grep -ohE '^func Test[[:alnum:]_]+' $(NODE_TEST_FILES) /dev/null))
SLOW_PATTERN := ($(subst $() ,|,$(SLOW_TESTS) $(NODE_TESTS)))

ALL_PACKAGES = $(patsubst $(shell $(GO) list -m)/%,./%,$(shell $(GO) list ./...))
CI_PACKAGES = $(filter-out $(E2E)/% $(SIM),$(ALL_PACKAGES)) $(E2E)/smoke $(E2E)/forward $(E2E)/gateway
QUICK_PACKAGES = $(filter-out $(SLOW_PACKAGES),$(CI_PACKAGES))
WITH_SLOW_TESTS = $(sort $(dir $(shell grep -lE '^func $(SLOW_PATTERN)[^[:alnum:]]' $(wildcard $(QUICK_PACKAGES:%=%/*_test.go)))))

# go vet would type-check every dependency again, and `make lint` runs it. With GOGC, the compiler and the
# linker trade memory for time. Many tests mostly wait, so at least four packages run at a time.
GO_TEST = GOGC=400 $(GO) test -vet=off -p $(shell cores=$$(getconf _NPROCESSORS_ONLN); echo $$((cores > 4 ? cores : 4)))

.PHONY: test
test: ## run the quick tests (needs only Go)
	@status=0; \
	  $(GO_TEST) -skip '^$(SLOW_PATTERN)$$' $(filter-out $(E2E)/%,$(QUICK_PACKAGES)) || status=1; \
	  $(GO_TEST) -skip '^$(SLOW_PATTERN)$$' -parallel 4 $(filter $(E2E)/%,$(QUICK_PACKAGES)) || status=1; \
	  exit $$status

.PHONY: test-slow
test-slow: $(BIN)/versitygw ## run the slower package tests, those with S3, and a short simulation (needs only Go)
	@status=0; \
	  $(GO_TEST) $(filter $(SLOW_PACKAGES),$(CI_PACKAGES)) || status=1; \
	  $(GO_TEST) -run '^$(SLOW_PATTERN)$$' $(WITH_SLOW_TESTS) || status=1; \
	  $(GO_TEST) -short -parallel 4 $(SIM) $(E2E)/keys || status=1; \
	  exit $$status

# The end-to-end tests mostly wait, so two suites run at a time, each with four tests.
.PHONY: test-e2e
test-e2e: $(BIN)/versitygw ## run the remaining end-to-end suites, or those in SUITES (needs bash, curl and git)
	$(GO) test -timeout 30m -p 2 -parallel 4 $(addprefix $(E2E)/,$(SUITES))

.PHONY: test-long
test-long: test-e2e test-sim ## run the remaining end-to-end and simulator tests

.PHONY: test-sim
test-sim: ## run the simulator's tests at full size
	$(GO) test -timeout 30m $(SIM)

.PHONY: test-full
test-full: test test-slow test-long ## run the tests of all three sizes

# Each SDK has its own Makefile, which installs pinned tools into the SDK's folder.
SDKS := python typescript
SDK_MAKE = TEST_SCRIBE_NODE=$(abspath $(BIN))/scribe-node $(MAKE) -C sdk/$$sdk

.PHONY: sdk-tools
sdk-tools: ## install the SDKs' tools
	@set -e; for sdk in $(SDKS); do $(SDK_MAKE) tools; done

.PHONY: test-sdk
test-sdk: build ## lint and test the SDKs, and run the scenario suite with every client (needs Python, Node.js, Chromium and nginx)
	@set -e; for sdk in $(SDKS); do $(SDK_MAKE) tools lint test; done
	$(GO) test -tags sdk -count 1 -parallel 4 $(E2E)/sdk
	$(GO) test $(E2E)/docs -count 1 -run '^TestProductionPage$$' -python $(abspath sdk/python/.venv/bin/python) \
	  -verdict $(abspath sdk/typescript/test/verdict.mjs)

# The packages on which a verdict rests.
VERIFIERS := ./client ./merkle ./sign ./tlog ./witness ./internal/admin/audit ./internal/admin/books \
  ./internal/security/cosig ./internal/security/erasure ./internal/security/stateproof \
  ./internal/security/trust ./internal/security/verify
# Their tests also count if they are in these packages.
VERIFIER_TESTS := ./httpapi ./internal/test/model
COMMA := ,
REJECTIONS := $(abspath $(BIN))/rejections
COVER_VERIFIERS = $(GO_TEST) -count 1 -coverpkg $(subst $() ,$(COMMA),$(strip $(VERIFIERS)))

.PHONY: rejections
rejections: export TEST_REJECTIONS := $(REJECTIONS)/sdks.log
rejections: build ## check that a test reaches each rejection of the three verifiers (needs what test-sdk needs)
	rm -rf $(REJECTIONS) && mkdir $(REJECTIONS)
	@set -e; for sdk in $(SDKS); do $(SDK_MAKE) test; done
	$(COVER_VERIFIERS) -coverprofile $(REJECTIONS)/scenarios.out -tags sdk -parallel 4 $(E2E)/sdk
	$(COVER_VERIFIERS) -coverprofile $(REJECTIONS)/packages.out $(VERIFIERS) $(VERIFIER_TESTS)
	@status=0; \
	  $(GO) run ./internal/test/rejections $(REJECTIONS)/*.out || status=1; \
	  sdk/python/.venv/bin/python sdk/python/tests/rejections.py $(TEST_REJECTIONS) || status=1; \
	  node sdk/typescript/test/rejections.mjs $(TEST_REJECTIONS) || status=1; \
	  exit $$status

.PHONY: test-frameworks
test-frameworks: build ## run the SDKs in Celery, gunicorn, uWSGI, Next.js and workerd (needs Python, Node.js and gcc)
	@set -e; for sdk in $(SDKS); do $(SDK_MAKE) test-frameworks; done

SQL_TOOLS := $(BIN)/sql-tools
SQL_SCRIPTS := bench/features/payments.py examples/postgres internal/admin/migrate/qldb_ion_to_json.py

$(SQL_TOOLS)/stamp: $(E2E)/sql/requirements.txt sdk/python/requirements-dev.txt
	python3 -m venv $(@D)
	$(@D)/bin/pip install --quiet --disable-pip-version-check --no-compile $(addprefix -r ,$^) -e sdk/python
	touch $@

.PHONY: lint-sql
lint-sql: $(SQL_TOOLS)/stamp ## lint and type-check the Python scripts outside the SDK
	$(SQL_TOOLS)/bin/ruff check --no-cache --config sdk/python/pyproject.toml $(SQL_SCRIPTS) $(E2E)/sql $(E2E)/docs
	$(SQL_TOOLS)/bin/ruff format --no-cache --config sdk/python/pyproject.toml --check $(SQL_SCRIPTS) $(E2E)/sql $(E2E)/docs
	$(SQL_TOOLS)/bin/mypy --strict --cache-dir $(SQL_TOOLS)/mypy $(SQL_SCRIPTS)

.PHONY: test-sql
test-sql: lint-sql $(BIN)/versitygw ## test the exchange of data with Parquet readers, PostgreSQL and Ion (needs Python and Debian's postgresql)
	$(GO) test -tags sql -count 1 -parallel 4 $(E2E)/sql

.PHONY: test-spark
test-spark: $(SQL_TOOLS)/stamp ## compare a Parquet export in Spark and fastparquet (needs Python and Java 17)
	$(SQL_TOOLS)/bin/pip install --quiet --disable-pip-version-check --no-compile -r $(E2E)/sql/requirements-spark.txt
	$(GO) test -tags sql -count 1 $(E2E)/sql -run '^TestReadersFindEveryValue$$' -readers pyspark,fastparquet

.PHONY: lint-java
lint-java: ## lint all Java files (needs Debian's checkstyle)
	checkstyle -c .ci/checkstyle.xml $$(git ls-files -co --exclude-standard '*.java')

.PHONY: test-java
test-java: $(BIN)/versitygw ## test the generated Java clients, and the Java example while the leader and the gateway are killed (needs JDK 17, Maven, supervisord and logrotate)
	$(GO) test -tags java -count 1 -timeout 20m $(E2E)/java

HOST_DURATION ?= 10m
.PHONY: test-java-host
test-java-host: $(BIN)/versitygw ## let the Java example pay for HOST_DURATION under supervisord and logrotate (test-java has a short version)
	$(GO) test -tags java -count 1 -timeout 0 -v $(E2E)/java -run '^TestPaymentsExample$$/^host$$' -host-duration $(HOST_DURATION)

# The console's bundle is committed, so only a change to the console or the SDK needs Node.js.
CONSOLE_MAKE = TEST_SCRIBE_NODE=$(abspath $(BIN))/scribe-node $(MAKE) -C internal/server/console/web

.PHONY: console-tools
console-tools: ## install the console's tools
	@$(CONSOLE_MAKE) tools

.PHONY: lint-console
lint-console: ## check that the console's bundle is current, and lint its sources
	@$(CONSOLE_MAKE) check lint

.PHONY: test-console
test-console: lint-console build ## check that the console's bundle is current, lint it, and test it, or only the test files in VIEWS (needs Node.js, Chromium and curl)
	@$(CONSOLE_MAKE) test VIEWS="$(VIEWS)"

.PHONY: site-tools
site-tools: ## install the site's tools
	@$(SITE_MAKE) tools

.PHONY: lint-site
lint-site: ## lint the scripts that build the site
	@$(SITE_MAKE) lint

.PHONY: test-site
test-site: site ## test that mistakes fail the site's build, and test its search, diagrams and layout (needs Node.js and Chromium)
	@$(SITE_MAKE) test

# The packages with the most concurrency, slowest first. `make race` covers all packages, and
# also NODE_TESTS.
CONCURRENT := ./internal/cluster/node ./httpapi ./ledger ./wal ./client ./tier ./witness \
  ./internal/base/... ./internal/cluster/... ./internal/security/... ./internal/server/...

.PHONY: race-concurrent
race-concurrent: $(BIN)/versitygw ## run the tests of the concurrent packages under the race detector
	@$(GO) test -race -short -timeout 20m -skip '^($(subst $() ,|,$(NODE_TESTS)))$$' $(CONCURRENT)

.PHONY: race
race: $(BIN)/versitygw ## run all tests under the race detector
	$(GO) test -race -timeout 90m -parallel 4 ./...

.PHONY: check
check: lint portable test-dist race ## run the linters, the cross builds, the packaging tests and all tests under the race detector

# The two halves of the first stage of .ci/run. One mostly downloads, and the other compiles.
.PHONY: ci-tools ci-programs
ci-tools: ## install the tools of .ci/run
	.ci/install-packages
	$(MAKE) -j1 sdk-tools console-tools site-tools $(SQL_TOOLS)/stamp

ci-programs: ## build the programs of .ci/run
	$(MAKE) -j1 build $(BIN)/versitygw

.PHONY: release-tools
release-tools: $(addprefix tool-,helm kube-apiserver kubectl minio oauth2-proxy vault weed) ## install the further tools of the release check
	@[ "$$(id -u)" = 0 ] || { echo "the release check needs root, to create namespaces and mount file systems" >&2; exit 1; }
	.ci/install-packages --release

tool-%:
	@.ci/install-tool $* $(abspath $(TOOLS))

$(TOOLS)/etcd: bench/peers/go.mod # the version that the benchmark compares with
	$(GO) build -C bench/peers -o $(abspath $@) go.etcd.io/etcd/server/v3

.PHONY: lint
lint: format vet staticcheck ## run gofmt, go vet and staticcheck

.PHONY: format
format: ## check that gofmt would change nothing
	@out=$$(gofmt -l $$(git ls-files -co --exclude-standard '*.go')); \
	  if [ -n "$$out" ]; then echo "not formatted (gofmt -w):"; echo "$$out"; exit 1; fi

.PHONY: vet
vet: ## run go vet
	$(GO) vet -tags $(TAGS) ./...
	$(GO) vet -C bench/cold ./...

.PHONY: lint-scripts
lint-scripts: $(BIN)/actionlint ## lint the shell scripts and the GitHub workflows (needs shellcheck)
	shellcheck -x $$(git grep --untracked -lE '^#(!.*[/ ](ba)?sh$$| shellcheck shell=)' -- ':!*.md' ':!*.go')
	$(BIN)/actionlint

$(BIN)/actionlint: internal/tools/go.mod
	$(GO) build -C internal/tools -o $(abspath $@) github.com/rhysd/actionlint/cmd/actionlint

.PHONY: test-bench
test-bench: ## test the benchmarks that are modules of their own
	$(GO) test -C bench/peers -timeout 20m ./...
	$(GO) test -C bench/cold ./...

.PHONY: test-dist
test-dist: ## vet and test the packaging module
	$(GO) vet -C internal/tools/dist -tags packages .
	$(GO) test -C internal/tools/dist .

.PHONY: portable
portable: ## check that the command-line client and package embedded build for Windows and macOS
	GOOS=windows $(GO) build -gcflags 'all=-l -dwarf=false' ./cmd/scribe ./embedded
	GOOS=darwin $(GO) build -gcflags 'all=-l -dwarf=false' ./cmd/scribe ./embedded

.PHONY: staticcheck
staticcheck: $(BIN)/staticcheck ## run staticcheck
	$(BIN)/staticcheck -tags $(TAGS) ./...

$(BIN)/staticcheck: internal/tools/go.mod
	@mkdir -p $(BIN)
	$(GO) build -C internal/tools -o ../../$(BIN)/staticcheck honnef.co/go/tools/cmd/staticcheck

$(BIN)/versitygw: internal/tools/go.mod # the S3 server for tests, which also build it on demand
	@mkdir -p $(BIN)
	$(GO) build -C internal/tools -o ../../$(BIN)/versitygw github.com/versity/versitygw/cmd/versitygw
	@touch $@

## Simulations

.PHONY: sim
sim: sim-seeds sim-operator sim-bank sim-indexes sim-model sim-raft ## run the six simulations below, starting at seed FROM (1)

.PHONY: sim-seeds
sim-seeds: ## simulate SEEDS (2000) clusters under faults
	@mkdir -p $(BIN)
	$(GO) build -o $(BIN)/scribe-sim ./internal/test/sim/run
	$(BIN)/scribe-sim -from $(FROM) -seeds $(SEEDS)

.PHONY: sim-operator
sim-operator: ## simulate an operator's mistakes, failovers and restores for SEEDS (2000) seeds
	$(GO) test $(SIM)/regional -run '^TestOperator$$' -count 1 -timeout 0 -from $(FROM) -seeds $(SEEDS)

.PHONY: sim-bank
sim-bank: ## simulate concurrent transactions under faults for a tenth of SEEDS (2000)
	$(GO) test $(SIM)/regional -run '^TestBank$$' -count 1 -timeout 0 -from $(FROM) -seeds $(SEEDS)

.PHONY: sim-indexes
sim-indexes: ## compare index queries with scans under faults for a fortieth of SEEDS (2000)
	$(GO) test $(SIM)/regional -run '^TestIndexes$$' -count 1 -timeout 0 -from $(FROM) -seeds $$(($(SEEDS) / 4))

.PHONY: sim-model
sim-model: ## check the claims "complete", "erased" and "tampered" for a tenth of SEEDS (2000), and a dishonest and a failing relay for half
	$(GO) test ./internal/test/model -count 1 -timeout 0 -from $(FROM) -seeds $$(($(SEEDS) / 10)) -skip 'Test(Dishonest|Failing)Relay'
	$(GO) test ./internal/test/model -count 1 -timeout 0 -from $(FROM) -seeds $$(($(SEEDS) / 2)) -run 'Test(Dishonest|Failing)Relay'

.PHONY: sim-raft
sim-raft: ## check each property of Raft in five times SEEDS (2000) random cases
	$(GO) test ./raft -run TestProperty -count 1 -timeout 30m -rapid.seed $(FROM) -rapid.checks $$(($(SEEDS) * 5))

.PHONY: metamorphic
metamorphic: ## run OPS (10000) random operations of seed FROM (1) on differently configured ledgers and compare the results
	$(GO) test $(SIM) -run '^TestMetamorphic$$' -v -timeout 60m -args -metamorphic.seed $(FROM) -metamorphic.ops $(OPS)

.PHONY: mutants
mutants: ## inject each mutation of the catalogue and check that the simulator or a test detects it; MUTANTS takes flags
	$(GO) run ./internal/test/sim/mutations/run $(MUTANTS)

FUZZ_TARGETS = $(shell git grep --untracked -oE '^func Fuzz[[:alnum:]_]+' -- '*_test.go' | sed -E 's|/[^/]*:func |:|')
FUZZ ?= $(FUZZ_TARGETS)

.PHONY: list-fuzz-targets
list-fuzz-targets: ## list the fuzz targets, as DIRECTORY:NAME
	@printf '%s\n' $(FUZZ_TARGETS)

.PHONY: fuzz
fuzz: ## run every fuzz target, or those in FUZZ, for FUZZTIME (60s)
	@set -e; for target in $(FUZZ); do \
	  echo "$$target"; \
	  .ci/fuzz $(GO) test -C "$${target%:*}" -run '^$$' -fuzz "^$${target#*:}$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1s; \
	done

## Extended tests

.PHONY: packages
packages: ## test the .deb and .rpm under systemd in a new Debian root (needs root, debootstrap, systemd-container, iproute2); PACKAGES takes flags
	CGO_ENABLED=0 $(GO) test -C internal/tools/dist -trimpath -tags packages -count 1 -v -timeout 40m $(PACKAGES)

STORES ?= versitygw minio seaweedfs ceph
STORE_PROGRAMS = $(filter minio weed,$(STORES:seaweedfs=weed))

.PHONY: test-stores
test-stores: $(BIN)/versitygw $(STORE_PROGRAMS:%=tool-%) ## run the production page's life cycle on each S3 server in STORES (needs micromamba, and Debian's radosgw, ceph-mon and ceph-osd)
	$(GO) test $(E2E)/docs -run '^TestStores$$' -count 1 -v -timeout 30m -stores '$(STORES)'

KEY_TOOLS := $(abspath $(BIN))/key-services

$(KEY_TOOLS)/python/stamp: $(E2E)/keys/requirements.txt
	python3 -m venv $(@D)
	$(@D)/bin/pip install --quiet --disable-pip-version-check --no-compile -r $<
	touch $@

.PHONY: test-key-services
test-key-services: $(KEY_TOOLS)/python/stamp tool-vault ## run the page on keys at rest against moto's KMS server and Vault (needs Python and micromamba)
	PATH="$(KEY_TOOLS)/python/bin:$$PATH" $(GO) test $(E2E)/keys -tags keyservices -run '^Test(AWSKMS|Vault)' -count 1 -v

$(E2E)/identities/node_modules/.installed: $(E2E)/identities/package-lock.json
	npm ci --prefix $(<D) --ignore-scripts --no-audit --no-fund
	touch $@

.PHONY: test-identities
test-identities: $(E2E)/identities/node_modules/.installed tool-oauth2-proxy tool-vault ## run the page on short-lived identities with Vault and oauth2-proxy (needs micromamba, Node.js, Chromium and nginx)
	$(GO) test $(E2E)/identities -tags identities -count 1 -v

.PHONY: e2e
e2e: ## run the end-to-end tests at full size: 30 leaders killed, 100,000 operations under faults, 1 GiB to catch up
	@mkdir -p $(BIN)
	$(GO) test $(E2E)/... -p 1 -v -timeout 60m -artifacts -outputdir $(BIN) -quiet -kills 30 -operations 100000 -catchup 1024

.PHONY: prism
prism: ## run the contract test through Prism, a proxy that validates against openapi.yaml (needs npm)
	npm install --prefix $(BIN)/prism --ignore-scripts --no-audit --no-fund @stoplight/prism-cli@5.14.2
	$(GO) test $(E2E)/smoke -run '^TestContract$$' -count 1 -v -prism $(abspath $(BIN))/prism/node_modules/.bin/prism

.PHONY: proxies
proxies: ## test the configurations of docs/operations/proxies.md in rolling restarts under load (needs nginx and haproxy)
	$(GO) test $(E2E)/api -tags proxies -run '^TestProxies' -count 1 -v

$(TOOLS)/benthos: $(wildcard internal/tools/benthos/*)
	$(GO) build -C internal/tools/benthos -o $(abspath $@) .

.PHONY: test-benthos
test-benthos: $(TOOLS)/benthos $(BIN)/versitygw ## run docs/guides/forwarding.md with Benthos: 100,000 entries under kills, a refusal and a restore
	$(GO) test $(E2E)/forward -tags benthos -run '^TestBenthos' -count 1 -v -timeout 20m

.PHONY: migration
migration: $(TOOLS)/etcd ## import 100,000 revisions from etcd, kill the import halfway and compare every revision
	$(GO) test $(E2E)/cli -tags etcd -run '^TestEtcd' -count 1 -v -timeout 30m

# The commit of the last release. CONTRIBUTING.md says when to change it.
RELEASE ?= 3c7cb96
COMPAT := internal/test/compat
UPGRADED := $(BIN)/upgraded-release

.PHONY: compat
compat: compat-api compat-listings compat-examples compat-clients ## check that programs written for RELEASE keep working (needs the git history, and what test-sdk and test-java need)

.PHONY: $(UPGRADED)
$(UPGRADED):
	$(COMPAT)/prepare.sh $(RELEASE) $@

.PHONY: compat-api
compat-api: $(UPGRADED) ## compare the Go packages for applications and the OpenAPI document with RELEASE
	$(GO) build -C internal/tools/compat -o $(abspath $(BIN))/ tool
	$(COMPAT)/api.sh $(UPGRADED) $(BIN)

.PHONY: compat-listings
compat-listings: | $(BIN)/release/$(RELEASE) ## compare the piped output of the listing commands with that of RELEASE
	$(GO) build -C $| -buildvcs=false -o .bin/listings/ ./cmd/scribe
	$(GO) test $(E2E)/listings -tags upgrade -count 1 -older $(abspath $|)/.bin/listings

.PHONY: compat-examples
compat-examples: build sdk-tools $(BIN)/versitygw $(UPGRADED) ## run the documented examples of RELEASE with the current programs and libraries
	$(COMPAT)/examples.sh $(UPGRADED) $(BIN)

.PHONY: compat-clients
compat-clients: build sdk-tools $(UPGRADED) ## run the scribe command and the clients of RELEASE against the current node
	$(COMPAT)/clients.sh $(UPGRADED) $(BIN)

$(BIN)/release/%:
	$(COMPAT)/extract.sh $* $@

# The commit of the newest release with a lower feature level than the checkout's. Only an upgrade
# from such a release must be confirmed, and has a way back that the confirmation ends.
OLDER ?= d8e5156

# The commit of the last release that cannot read a wrapped signing key.
BEFORE_WRAPPING := 3d4b01e

.PHONY: upgrade
upgrade: $(BIN)/older/$(OLDER)/scribe-node $(BIN)/older/$(RELEASE)/scribe-node $(BIN)/older/$(BEFORE_WRAPPING)/scribe-node ## upgrade RELEASE node by node under load, and OLDER also back; UPGRADE=-quiet also checks pauses
	$(GO) test $(E2E)/cluster -tags upgrade -run '^TestRollingUpgrade$$' -count 1 -v -older $(abspath $(BIN))/older/$(RELEASE)
	$(GO) test $(E2E)/cluster -tags upgrade -run '^TestUpgradeAndBack$$' -count 1 -v -older $(abspath $(<D)) $(UPGRADE)
	$(GO) test $(E2E)/keys -tags upgrade -run '^TestWrappingWaitsForUpgrade$$' -count 1 -v -older $(abspath $(BIN))/older/$(BEFORE_WRAPPING)

CHART_TOOLS := tool-helm tool-kubectl tool-kube-apiserver $(TOOLS)/etcd
TEST_CONTAINERS = PATH="$$PATH:$(abspath $(BIN))" $(GO) test ./deploy/container -tags containers -count 1 -timeout 30m -v \
  -older $(abspath $|)/deploy/helm/scribe

.PHONY: containers
containers: image $(BIN)/versitygw $(CHART_TOOLS) | $(BIN)/release/$(OLDER) ## lint the compose file and the chart, and run their nodes in Podman and from the unpacked image (needs root; see docs/operations/containers.md)
	$(BUILD_IMAGE) $(BIN)/image/again.tar && cmp $(BIN)/image/again.tar $(BIN)/scribe-image.tar
	$(TEST_CONTAINERS)

.PHONY: test-chart
test-chart: build $(BIN)/versitygw $(CHART_TOOLS) | $(BIN)/release/$(OLDER) ## install and upgrade the chart on an API server, and run its pods' commands (needs root and micromamba)
	$(TEST_CONTAINERS) -run '^TestChart' -programs $(abspath $(BIN))

OUTAGE ?= 5m

.PHONY: routine
routine: $(BIN)/older/$(OLDER)/scribe-node $(BIN)/versitygw ## upgrade, cut the power, move, replace a node, lose S3 for OUTAGE (5m) and fill the disk, with no repair; ROUTINE takes flags
	$(GO) test $(E2E)/routine -tags upgrade -count 1 -timeout 30m -v -older $(abspath $(<D)) -outage $(OUTAGE) $(ROUTINE)

.PHONY: disaster
disaster: sdk-tools $(BIN)/versitygw ## freeze disks, and lose two nodes and then all disks, under running clients; follow the disaster page and doctor (needs strace)
	$(GO) test $(E2E)/sdk -tags sdk,disaster -count 1 -v -run '^TestDisk'
	$(GO) test $(E2E)/docs -tags disaster -count 1 -v -run '^TestDisasterUnderClients$$' -python $(abspath sdk/python/.venv/bin/python)

ENTRIES ?= 300000

.PHONY: large
large: $(BIN)/versitygw ## build a ledger of ENTRIES (300000) entries as production has it, and run the guides' jobs on it; LARGE takes flags
	$(GO) test $(E2E)/large -tags large -count 1 -timeout 0 -v -entries $(ENTRIES) $(LARGE)

# 9cb518a is the last release that plans compactions that do not fit, so it does not follow OLDER.
.PHONY: years
years: $(BIN)/older/9cb518a/scribe-node $(BIN)/versitygw ## outgrow three small disks, fill them without S3, upgrade stuck compactions, and count an old ledger's costs; YEARS takes flags
	$(GO) test ./ledger -tags years -count 1 -v -run '^TestHeapPerOldPayment$$'
	$(GO) test $(E2E)/years -tags years -count 1 -timeout 90m -v -older $(abspath $(<D)) $(YEARS)

$(BIN)/older/%/scribe-node:
	set -e -o pipefail; src=$$(mktemp -d); trap 'rm -rf "$$src"' EXIT; \
	  git archive $* | tar -x -C "$$src"; $(GO) build -C "$$src" -o $(abspath $(@D))/ ./cmd/scribe-node ./cmd/scribe

.PHONY: alerts
alerts: $(BIN)/older/$(OLDER)/scribe-node $(BIN)/versitygw ## test the alert rules, and make each fire and resolve on a real cluster; DRILL selects one (needs root and prometheus)
	promtool test rules deploy/prometheus/alerts_test.yml
	$(GO) test $(E2E)/alerts -tags alerts -run '^TestDrill$(DRILL)' -count 1 -parallel 6 -timeout 20m -v -older $(abspath $(<D))

.PHONY: alerts-quiet
alerts-quiet: $(BIN)/versitygw ## check that no alert fires in QUIET (1h) of normal load (needs prometheus)
	$(GO) test $(E2E)/alerts -tags alerts -run '^TestNoAlert' -count 1 -timeout 0 -v -ordinary $(QUIET)

.PHONY: discovery
discovery: ## test cluster discovery in 10,000 simulations and 200 times in network namespaces (needs root and iproute2)
	$(GO) test ./internal/cluster/discovery -run '^TestSimulated' -count 1 -seeds 5000
	$(GO) test $(E2E)/cluster -tags netns -run '^TestNetns' -count 1 -v -timeout 30m

.PHONY: runbook
runbook: ## run all steps of docs/runbook.md on real clusters, also with a full disk and a wrong clock (needs root)
	$(GO) test $(E2E)/docs $(E2E)/cluster -tags runbook -run '^TestRunbook|^TestRecover(Alone|Moved)' -count 1 -v

.PHONY: regions
regions: ## test regions over slow links at full size: lag, backlog, failover and failback; REGIONS takes flags of go test
	$(GO) test $(E2E)/regions -tags regions -run '^TestRegions' -count 1 -v -timeout 60m $(REGIONS)

.PHONY: interop
interop: build ## check real clusters with Tessera, torchwood, litewitness and sumdb; INTEROP takes flags of go test
	$(INTEROP_GO) build -C internal/test/interop -o ../../../$(BIN)/interop/ tool
	$(INTEROP_GO) vet -C internal/test/interop ./...
	$(INTEROP_GO) test -C internal/test/interop -count 1 -parallel 8 -timeout 20m $(INTEROP)

## Benchmarks and reports

.PHONY: cover
cover: ## report test coverage
	$(GO) test -coverprofile=cover.out ./... && $(GO) tool cover -func=cover.out | tail -1

.PHONY: bench-payments
bench-payments: build $(SQL_TOOLS)/stamp ## measure a tenant's transfers into one account beside PostgreSQL (needs Python and Debian's postgresql)
	$(GO) run ./bench/features payments -tenant -node $(BIN)/scribe-node -python $(SQL_TOOLS)/bin/python

.PHONY: bench-sdk
bench-sdk: build ## measure the bulk writes and verified reads of the SDKs
	@set -e; for sdk in $(SDKS); do $(SDK_MAKE) tools bench; done

.PHONY: bench-console
bench-console: build ## measure the console in Chromium; the ledger of the first view has KEYS (100000) keys
	@$(CONSOLE_MAKE) bench

.PHONY: bench
bench: ## run all Go benchmarks; see docs/reference/benchmarks.md
	$(GO) test -run '^$$' -bench . -benchmem ./...

.PHONY: load
load: build ## compare the node with a bare HTTP handler under load
	$(GO) run -C bench/peers . -rows get,put,second-get,sealed-get -members 1 -drivers scribe,bare -rounds 3 -scribe-node $(abspath $(BIN))/scribe-node $(PEERS)

.PHONY: bench-peers
bench-peers: ## compare Scribe with etcd, Redis and a bare handler for 10 minutes, and update docs/reference/benchmarks.md (needs redis-server)
	$(GO) run -C bench/peers . -rows goals -drivers scribe,etcd,redis,bare -window 1250ms -warm 250ms -half 3 -docs $(abspath docs/reference) $(PEERS)

.PHONY: soak
soak: build ## run an hour of verified mixed load, and compare the last ten minutes with the first; SOAK takes flags
	$(GO) build -o $(BIN)/ ./bench/bare ./bench/soak
	@exec $(BIN)/soak -node $(BIN)/scribe-node -bare $(BIN)/bare $(SOAK)
