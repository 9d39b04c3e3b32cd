# Developer tasks. `make` lists the common ones, and `make help-all` lists all, also those in .ci/make.
SHELL := /bin/bash
BIN   := .bin
GO    ?= go
# Data directories of `make run`, `make cluster` and `make s3`.
DATA  ?= scribe-data
S3DATA ?= scribe-s3
# With -trimpath, all checkouts and the test of `go install` share one build cache.
export GOFLAGS := $(shell $(GO) env GOFLAGS) -trimpath
# The commit of the last release. CONTRIBUTING.md says when to change it.
RELEASE ?= 7762133
# By default, a program built with -race waits a second before it exits, and the tests run thousands.
export GORACE ?= atexit_sleep_ms=0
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

.PHONY: run
run: build ## build and run a one-node ledger on 127.0.0.1:8001
	@exec $(BIN)/scribe-node --data-dir $(DATA)

.PHONY: cluster
cluster: build ## build and run three local nodes on 127.0.0.1:8001 to 8003; with SECURE=1 over TLS, and with an admin key
	@exec $(BIN)/scribe-cluster --node $(BIN)/scribe-node --data $(DATA) $(if $(SECURE),--secure)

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

.PHONY: test-sdk
test-sdk: build ## lint and test the SDKs, and run the scenario suite with every client (needs Python, Node.js, Chromium and nginx)
	@set -e; for sdk in $(SDKS); do $(SDK_MAKE) tools lint test; done
	$(GO) test -tags sdk -count 1 -parallel 4 $(E2E)/sdk
	$(GO) test $(E2E)/docs -count 1 -run '^TestProductionPage$$' -python $(abspath sdk/python/.venv/bin/python) \
	  -verdict $(abspath sdk/typescript/test/verdict.mjs)

.PHONY: lint
lint: format vet staticcheck ## run gofmt, go vet and staticcheck

# Later files use the variables of earlier ones.
include $(addprefix .ci/make/,sizes.mk packages.mk checks.mk simulations.mk extended.mk benchmarks.mk)
