# shellcheck shell=bash
# Runs the tests of the SDKs in another source tree, with the checkout's tools. Source it in the
# root of the repository.

export AWS_EC2_METADATA_DISABLED=true
unset MAKEFLAGS # the jobserver of a parallel make does not reach these scripts
checkout=$PWD

# enter_tree DIR changes to a source tree, and makes its SDKs the ones that tests import.
enter_tree() {
  cd "$1" || return
  ln -sfn "$checkout/sdk/python/.venv" sdk/python/.venv
  ln -sfn "$checkout/sdk/typescript/node_modules" sdk/typescript/node_modules
  make -s -C sdk/typescript -o node_modules/.installed tools

  # The virtual environment has the checkout's client installed. PYTHONPATH must override it.
  export PYTHONPATH=$PWD/sdk/python/src
  local imported
  imported=$(sdk/python/.venv/bin/python -c 'import scribe_ledger; print(scribe_ledger.__file__)')
  if [[ $imported != "$PYTHONPATH"/* ]]; then
    echo "Python imports $imported instead of the client in $PWD" >&2
    return 1
  fi
}

run_python() { (cd sdk/python && .venv/bin/python -m pytest -q "$@"); }
run_typescript() { (cd sdk/typescript && node_modules/.bin/vitest run "$@"); }
