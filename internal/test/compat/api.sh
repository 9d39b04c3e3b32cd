#!/usr/bin/env bash
# Usage: api.sh RELEASE_DIR TOOLS_DIR, from the root of the repository; see make compat-api.
#
# Fails if an importable Go package or the OpenAPI document has changed incompatibly since the
# release whose source tree is in RELEASE_DIR.
set -euo pipefail
release=$(cd "$1" && pwd) tools=$(cd "$2" && pwd) here=$(cd "$(dirname "$0")" && pwd)
status=0

list_importable() {
  go list -C "$1" -f '{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}' ./... | grep -vE '/internal(/|$)'
}

released=$(list_importable "$release")
current=$(list_importable .)
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT

# Packages are compared one by one, because apidiff -m would also compile and compare commands.
for package in $released; do
  if grep -qxF "$package" <<<"$current"; then
    (cd "$release" && "$tools/apidiff" -w "$tmp/exports" "$package")
    # apidiff exits with 0 even if it reports changes.
    changes=$("$tools/apidiff" -incompatible "$tmp/exports" "$package")
  else
    changes="- package removed"
  fi
  if [[ -n $changes ]]; then
    printf 'incompatible changes in %s:\n%s\n' "$package" "$changes"
    status=1
  fi
done

cp "$release/httpapi/openapi.yaml" "$tmp"
git -C "$tmp" apply --allow-empty "$here/accepted.patch"
# The levels forbid the removal of optional response fields and headers, and allow new enum values,
# such as error codes.
"$tools/oasdiff" breaking "$tmp/openapi.yaml" httpapi/openapi.yaml \
  --fail-on WARN --severity-levels "$here/oasdiff-levels.txt" || status=1
exit "$status"
