TEST_SCRIBE_NODE ?= ../../../../.bin/scribe-node
export TEST_SCRIBE_NODE

BIN := node_modules/.bin
FORMATTED := src test $(wildcard bench) public/index.html *.js

.PHONY: tools build check lint format test bench

tools: node_modules/.installed ## install the pinned tools

node_modules/.installed: package.json package-lock.json
	npm ci --ignore-scripts --no-audit --no-fund
	touch $@

build: tools ## bundle the console into ../dist, which scribe-node embeds
	node build.js

check: tools ## check that ../dist is current
	node build.js --check

lint: tools ## check formatting, types and lint rules
	$(BIN)/prettier --log-level warn --check $(FORMATTED)
	$(BIN)/tsc
	$(BIN)/eslint .

format: tools
	$(BIN)/prettier --log-level warn --write $(FORMATTED)

test: tools ## test the console that TEST_SCRIBE_NODE embeds; needs Chromium on PATH or in $CHROMIUM
	$(BIN)/vitest run $(VIEWS)

bench: tools ## run the benchmarks
	$(BIN)/vitest run --dir bench --disable-console-intercept --test-timeout 0 --hook-timeout 0
