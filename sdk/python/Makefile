PYTHON ?= python3
export TEST_SCRIBE_NODE ?= $(abspath ../../.bin/scribe-node)

BIN := .venv/bin
SOURCES := src tests frameworks bench.py ../../examples/payments

.PHONY: tools lint test test-frameworks bench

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

frameworks/.venv/stamp: pyproject.toml requirements-dev.txt frameworks/requirements.txt
	$(PYTHON) -m venv frameworks/.venv
	frameworks/$(BIN)/pip install --quiet --disable-pip-version-check --no-compile -r frameworks/requirements.txt
	frameworks/$(BIN)/pip install --quiet --disable-pip-version-check --no-build-isolation --no-deps -e .
	touch $@

test-frameworks: frameworks/.venv/stamp
	frameworks/$(BIN)/pytest -q -o pythonpath=tests frameworks

bench: tools
	$(BIN)/python bench.py
