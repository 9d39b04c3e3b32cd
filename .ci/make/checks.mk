## Further tests and checks

# Build tags of the tests that need root, other programs or a long time.
TAGS := alerts,benthos,containers,disaster,etcd,identities,java,keyservices,large,netns,proxies,regions,runbook,sdk,sql,upgrade,years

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

# The packages on which a verdict rests.
VERIFIERS := ./client ./merkle ./sign ./tlog ./witness ./internal/admin/audit ./internal/payments/books \
  ./internal/security/cosig ./internal/security/erasure ./internal/security/stateproof \
  ./internal/security/trust ./internal/security/verify
# Their tests also count if they are in these packages.
VERIFIER_TESTS := ./httpapi ./internal/test/model
COMMA := ,
REJECTIONS := $(abspath $(BIN))/rejections
COVER_VERIFIERS = $(GO_TEST) -count 1 -coverpkg $(subst $() ,$(COMMA),$(strip $(VERIFIERS)))
# Makes Node.js load the TypeScript SDK's modules instead of its bundle, whose rejections are not recorded.
UNBUNDLED_SDK := NODE_OPTIONS="$$NODE_OPTIONS --conditions=module"

.PHONY: rejections
rejections: export TEST_REJECTIONS := $(REJECTIONS)/sdks.log
rejections: build ## check that a test reaches each rejection of the three verifiers (needs what test-sdk needs)
	rm -rf $(REJECTIONS) && mkdir $(REJECTIONS)
	@set -e; for sdk in $(SDKS); do $(SDK_MAKE) test; done
	$(UNBUNDLED_SDK) $(COVER_VERIFIERS) -coverprofile $(REJECTIONS)/scenarios.out -tags sdk -parallel 4 $(E2E)/sdk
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
SQL_SCRIPTS := bench/features/interfaces.py bench/features/payments.py examples/postgres internal/admin/migrate/qldb_ion_to_json.py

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
test-spark: $(SQL_TOOLS)/stamp ## compare a Parquet export in Spark and fastparquet (needs Python and Java 25)
	$(SQL_TOOLS)/bin/pip install --quiet --disable-pip-version-check --no-compile -r $(E2E)/sql/requirements-spark.txt
	$(GO) test -tags sql -count 1 $(E2E)/sql -run '^TestReadersFindEveryValue$$' -readers pyspark,fastparquet

.PHONY: lint-java
lint-java: ## lint all Java files (needs JDK 25 and Maven 3.10)
	mvn --batch-mode --quiet --file .ci/checkstyle/pom.xml exec:exec -Dfiles="$$(git ls-files -co --exclude-standard '*.java' | xargs)"

.PHONY: test-java
test-java: $(BIN)/versitygw ## test the generated Java clients, and the Java example while the leader and the gateway are killed (needs JDK 25, Maven 3.10, supervisord and logrotate)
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
test-console: lint-console build $(BIN)/versitygw ## check that the console's bundle is current, lint it, and test it, or only the test files in VIEWS (needs Node.js, Chromium and curl)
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
  ./internal/base/... ./internal/cluster/... ./internal/payments/... ./internal/security/... ./internal/server/...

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
