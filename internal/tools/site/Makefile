# The root Makefile sets these: the JSON that describes scribe's commands, and the built site.
COMMANDS ?= ../../../.bin/commands.json
SITE ?= ../../../.bin/site
CHROMIUM ?= $(shell command -v chromium || command -v chromium-browser || command -v google-chrome)

BIN := node_modules/.bin
FORMATTED := assets test *.js *.ts

.PHONY: tools build lint format test

tools: node_modules/.installed ## install the pinned tools

node_modules/.installed: package.json package-lock.json
	npm ci --ignore-scripts --no-audit --no-fund
	touch $@

build: tools ## build the site
	node build.js ../../.. $(COMMANDS) $(SITE)

lint: tools ## check formatting, types and lint rules
	$(BIN)/prettier --log-level warn --check $(FORMATTED)
	$(BIN)/tsc
	$(BIN)/eslint .

format: tools
	$(BIN)/prettier --log-level warn --write $(FORMATTED)

test: tools ## test the build, and the built site; needs Chromium on PATH or in $CHROMIUM
	@[ -n "$(CHROMIUM)" ] || { echo "Chromium is missing: install it, or set CHROMIUM" >&2; exit 1; }
	CHROMIUM="$(CHROMIUM)" TEST_SITE=$(SITE) node --test --test-concurrency 1 test/*.test.js
