TEST_SCRIBE_NODE ?= ../../.bin/scribe-node
export TEST_SCRIBE_NODE

BIN := node_modules/.bin
EXAMPLE := ../../examples/audit-trail
SOURCES := $(shell find src -name '*.ts')
FRAMEWORKS := $(wildcard frameworks/*.ts frameworks/*.mjs frameworks/site/*.mjs) frameworks/site/app

.PHONY: tools page lint format test test-frameworks bench

tools: dist/index.js ## install the pinned tools, and build the package

node_modules/.installed: package.json package-lock.json
	npm ci --ignore-scripts --no-audit --no-fund
	touch $@

dist/index.js: node_modules/.installed tsconfig.build.json src/finish.js $(SOURCES)
	rm -rf dist
	npm run --silent prepare

page: node_modules/.installed ## build the evidence page for Go, Python and TypeScript
	node page/build.mjs

lint: tools ## check formatting, types, lint rules, import cycles and generated files
	node page/build.mjs --check
	$(BIN)/prettier --config .prettierrc.json --log-level warn --check src page test bench $(FRAMEWORKS) *.js $(EXAMPLE)/*.ts
	$(BIN)/tsc
	node cycles.js src page
	cd ../.. && sdk/typescript/$(BIN)/eslint -c sdk/typescript/eslint.config.js \
	  sdk/typescript/src sdk/typescript/page sdk/typescript/test sdk/typescript/bench examples/audit-trail/*.ts \
	  $(addprefix sdk/typescript/,$(FRAMEWORKS))

format: node_modules/.installed
	$(BIN)/prettier --config .prettierrc.json --log-level warn --write src page test bench $(FRAMEWORKS) *.js $(EXAMPLE)/*.ts

test: tools ## run the tests, which need Chromium on PATH or in $CHROMIUM
	$(BIN)/vitest run

frameworks/node_modules/.installed: frameworks/package.json frameworks/package-lock.json
	cd frameworks && npm ci --ignore-scripts --no-audit --no-fund
	touch $@

test-frameworks: tools frameworks/node_modules/.installed ## serve a Next.js application and a Cloudflare Worker, and install with each package manager
	$(BIN)/vitest run --dir frameworks

bench: tools ## measure bulk writes and verified reads
	$(BIN)/vitest run --dir bench --disable-console-intercept
