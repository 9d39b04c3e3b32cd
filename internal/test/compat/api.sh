#!/usr/bin/env bash
# Usage: api.sh RELEASE_DIR TOOLS_DIR, from the root of the repository; see make compat-api.
#
# Fails if a package for applications or the OpenAPI document has changed incompatibly since the
# release whose source tree is in RELEASE_DIR.
set -euo pipefail
release=$(cd "$1" && pwd) tools=$(cd "$2" && pwd) here=$(cd "$(dirname "$0")" && pwd)
status=0

tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT

# These lines of apidiff's output have an upgrade step.
shopt -s nullglob
cat /dev/null "$here"/steps/*.apidiff >"$tmp/deliberate"

# The other packages belong to the server, and may change.
for package in ./client ./embedded ./embedded/embeddedtest ./merkle ./sign ./tlog ./witness; do
  (cd "$release" && "$tools/apidiff" -w "$tmp/exports" "$package")
  # apidiff exits with 0 even if it reports changes.
  "$tools/apidiff" -incompatible "$tmp/exports" "$package" >"$tmp/changes"
  changes=$(grep -vxFf "$tmp/deliberate" "$tmp/changes" || true)
  if [[ -n $changes ]]; then
    printf 'incompatible changes in %s:\n%s\n' "$package" "$changes"
    status=1
  fi
done

# The levels forbid the removal of optional response fields and headers, and allow new enum values,
# such as error codes.
"$tools/oasdiff" breaking "$release/httpapi/openapi.yaml" httpapi/openapi.yaml \
  --fail-on WARN --severity-levels "$here/oasdiff-levels.txt" || status=1
exit "$status"
