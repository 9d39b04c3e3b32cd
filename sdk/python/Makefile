PYTHON ?= python3
export TEST_SCRIBE_NODE ?= $(abspath ../../.bin/scribe-node)

BIN := .venv/bin
SOURCES := src tests bench.py ../../examples/payments

.PHONY: tools lint test bench

tools: .venv/stamp

.venv/stamp: pyproject.toml requirements-dev.txt
	$(PYTHON) -m venv .venv
	$(BIN)/pip install --quiet --disable-pip-version-check --no-compile -r requirements-dev.txt
	$(BIN)/pip install --quiet --disable-pip-version-check --no-build-isolation --no-deps -e .
	touch $@

lint: tools
	$(BIN)/ruff check --config pyproject.toml $(SOURCES)
	$(BIN)/ruff format --config pyproject.toml --check $(SOURCES)
	$(BIN)/mypy $(SOURCES)

test: tools
	$(BIN)/pytest -q

bench: tools
	$(BIN)/python bench.py
