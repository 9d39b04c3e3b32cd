## Benchmarks and reports

# Extra flags for `make bench-peers` and `make load`.
PEERS ?=

.PHONY: cover
cover: ## report test coverage
	$(GO) test -coverprofile=cover.out ./... && $(GO) tool cover -func=cover.out | tail -1

.PHONY: bench-payments
bench-payments: build $(SQL_TOOLS)/stamp ## measure a tenant's transfers into one account beside PostgreSQL (needs Python and Debian's postgresql)
	$(GO) run ./bench/features payments -tenant -node $(BIN)/scribe-node -python $(SQL_TOOLS)/bin/python

.PHONY: bench-interfaces
bench-interfaces: build sdk-tools ## measure the CPU time and the requests of each main call in every client; INTERFACES takes flags
	$(GO) run ./bench/features interfaces $(INTERFACES)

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
