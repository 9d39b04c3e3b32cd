## Extended tests

QUIET ?= 1h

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
	npm install --prefix $(BIN)/prism --ignore-scripts --no-audit --no-fund @stoplight/prism-cli@5.16.0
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

# The commit of the newest release below the floor of the feature levels.
OLDER ?= d8e5156
# The commit of the release through which OLDER reaches the floor node by node.
BRIDGE ?= 3c7cb96

.PHONY: upgrade
upgrade: $(BIN)/older/$(OLDER)/scribe-node $(BIN)/older/$(BRIDGE)/scribe-node $(BIN)/older/$(RELEASE)/scribe-node ## upgrade RELEASE node by node and back under load, and raise OLDER to the floor; UPGRADE=-quiet also checks pauses
	$(GO) test $(E2E)/cluster -tags upgrade -run '^Test(RollingUpgrade|UpgradeAndBack|PaymentsThroughAnUpgrade)$$' -count 1 -v -older $(abspath $(BIN))/older/$(RELEASE) $(UPGRADE)
	$(GO) test $(E2E)/cluster -tags upgrade -run '^TestFloor' -count 1 -v -older $(abspath $(<D)) -bridge $(abspath $(BIN))/older/$(BRIDGE)
	$(GO) test $(E2E)/regions -tags upgrade -run '^TestFailoverBelowFloor$$' -count 1 -v -older $(abspath $(<D))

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
routine: $(BIN)/older/$(RELEASE)/scribe-node $(BIN)/versitygw ## upgrade, cut the power, move, replace a node, lose S3 for OUTAGE (5m) and fill the disk, with no repair; ROUTINE takes flags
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
	$(GO) build -C internal/test/interop -o ../../../$(BIN)/interop/ tool
	$(GO) vet -C internal/test/interop ./...
	$(GO) test -C internal/test/interop -count 1 -parallel 8 -timeout 20m $(INTEROP)
