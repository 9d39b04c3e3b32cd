## Simulations

FUZZTIME ?= 60s
SEEDS ?= 2000
# The first seed of a simulation.
FROM ?= 1
OPS ?= 10000

.PHONY: sim
sim: sim-seeds sim-operator sim-bank sim-books sim-indexes sim-model sim-raft ## run the seven simulations below, starting at seed FROM (1)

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

.PHONY: sim-books
sim-books: ## replay payments and holds under account rules, failovers and restores for half of SEEDS (2000)
	$(GO) test $(SIM)/regional -run '^TestBooks$$' -count 1 -timeout 0 -from $(FROM) -seeds $$(($(SEEDS) / 2))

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
	  $(GO) test -C "$${target%:*}" -run '^$$' -fuzz "^$${target#*:}$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1s; \
	done
