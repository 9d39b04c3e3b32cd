#!/usr/bin/env bash
# Usage: clients.sh RELEASE_DIR NODE, from the root of the repository; see make compat-clients.
#
# Runs the tests of the release whose source tree is in RELEASE_DIR, with its own scribe command
# and clients, against the scribe-node binary NODE. RELEASE_DIR is named after the commit.
set -euo pipefail
root=$PWD release=$(cd "$1" && pwd)
export AWS_EC2_METADATA_DISABLED=true PYTHONPATH=$release/sdk/python/src
export TEST_SCRIBE_NODE=$release/.bin/scribe-node
COMPAT_NODE=$(realpath "$2")
COMPAT_LEVEL=$(sed -n 's/^const Level = //p' internal/cluster/identity/level.go)
export COMPAT_NODE COMPAT_LEVEL
unset MAKEFLAGS # the jobserver of a parallel make does not reach this script

# install_tools SDK DIR TARGET LOCKFILE... provides the directory DIR of tools in the release's SDK.
# It links to the checkout's if the lock files are the same.
install_tools() {
  local sdk=sdk/$1 dir=$2 target=$3 file
  if [[ -L $release/$sdk/$dir ]]; then rm "$release/$sdk/$dir"; fi
  for file in "${@:4}"; do
    if ! cmp -s "$sdk/$file" "$release/$sdk/$file"; then
      make -s -C "$release/$sdk" "$target"
      return
    fi
  done
  make -s -C "$sdk" "$target"
  rm -rf "${release:?}/$sdk/$dir"
  ln -s "$root/$sdk/$dir" "$release/$sdk/$dir"
}

# wrap NAME PROGRAM makes PROGRAM the release's .bin/NAME. Some of its tests clear the environment,
# so the wrapper disables the EC2 metadata service again.
wrap() {
  printf '#!/bin/sh\nAWS_EC2_METADATA_DISABLED=true exec "%s" "$@"\n' "$2" >"$release/.bin/$1"
  chmod +x "$release/.bin/$1"
}

# restore_with_current_scribe hands the tests' scribe restore to the scribe beside NODE. Since d8e5156,
# a release rightly refuses to restore a backup of a newer feature level.
restore_with_current_scribe() {
  local script=$release/.bin/released/dispatch
  cat >"$script" <<SCRIPT
#!/bin/sh
if [ "\$1" = restore ]; then exec "$(dirname "$COMPAT_NODE")/scribe" "\$@"; fi
exec "$release/.bin/released/scribe" "\$@"
SCRIPT
  chmod +x "$script"
  wrap scribe "$script"
}

install_tools python .venv tools pyproject.toml requirements-dev.txt
install_tools typescript node_modules node_modules/.installed package.json package-lock.json
cp -R "$(dirname "$0")/testdata/${release##*/}/." "$release/internal/test/e2e/"

cd "$release"
make -s -C sdk/typescript -o node_modules/.installed tools
go build -o .bin/released/ ./cmd/scribe
wrap scribe "$release/.bin/released/scribe"
wrap scribe-node "$COMPAT_NODE"

# The checkout's virtual environment has the current client installed. PYTHONPATH must override it.
python_client=$(sdk/python/.venv/bin/python -c 'import scribe_ledger; print(scribe_ledger.__file__)')
if [[ $python_client != "$PYTHONPATH"/* ]]; then
  echo "Python imports $python_client instead of the released client" >&2
  exit 1
fi

status=0
run_go() {
  # The released drivers do not import warmfetch.mjs themselves.
  NODE_OPTIONS="--import \"$root/sdk/typescript/test/warmfetch.mjs\"" \
    go test -tags sdk -count 1 -parallel 4 -run '^TestCompat$' "$@" || status=1
}
run_python() { (cd sdk/python && .venv/bin/python -m pytest -q "$@") || status=1; }
run_typescript() { (cd sdk/typescript && node_modules/.bin/vitest run "$@") || status=1; }

# The shared scenarios have no subjects or indexes, which each SDK tests separately.
case ${release##*/} in
c9f35d4)
  run_go ./internal/test/e2e
  run_python tests/test_{erasure,indexes}.py
  run_typescript test/{erasure,indexes}.test.ts
  ;;
835182a)
  run_go ./internal/test/e2e/sdk
  # That test expects an admin's put under a tenant's prefix to have a subject without a tenant.
  run_python tests/test_tenants.py -k 'not test_subjects_of_a_tenant'
  run_typescript test/tenant.test.ts
  ;;
3d4b01e)
  run_go ./internal/test/e2e/sdk
  run_python tests/test_{audits,cursor,erasure,payments,statement,tenant_lifecycle,tenants}.py
  run_typescript test/{audit,cursor,erasure,payments,statement,tenant,tenantlifecycle}.test.ts
  ;;
9cb518a)
  run_go ./internal/test/e2e/sdk
  run_python tests/test_{expiry,history,proof_choice,transfers}.py
  run_typescript test/{expiry,history,proofchoice,transfer}.test.ts
  ;;
d8e5156)
  restore_with_current_scribe
  run_go ./internal/test/e2e/sdk
  run_python tests/test_{combining,expired_reads,expiry,shared_state,statement,transfer_amounts,transfer_lists}.py
  run_typescript test/{amounts,expiredreads,expiry,transfer,trust}.test.ts
  ;;
8415667)
  restore_with_current_scribe
  run_go ./internal/test/e2e/sdk
  run_python tests/test_{continuations,erasure,idempotency_keys,lag,statement,transfer_amounts,transfer_records}.py
  run_typescript test/{amounts,continuation,erasure,idempotencykeys,statement,transfer}.test.ts
  ;;
*)
  echo "clients.sh selects no tests for release ${release##*/}" >&2
  status=1
  ;;
esac
exit "$status"
