#!/usr/bin/env bash
# Usage: extract.sh COMMIT DIR
#
# Extracts the source tree of a commit into the new directory DIR. A shallow clone that lacks the
# commit fetches its history first.
set -euo pipefail
commit=$1 dir=$2

has_commit() { git cat-file -e "$commit^{commit}" 2>/dev/null; }

if ! has_commit && [[ $(git rev-parse --is-shallow-repository) == true && -n $(git remote) ]]; then
  git fetch --quiet --unshallow || echo "cannot fetch the git history" >&2
fi
if ! has_commit; then
  echo "cannot extract commit $commit: it is not in this repository; use a clone with the full history" >&2
  exit 1
fi

# DIR appears only when it is complete.
mkdir -p "$(dirname "$dir")"
partial=$(mktemp -d "$dir.XXXXXX")
trap 'rm -rf "$partial"' EXIT
git archive "$commit" | tar -x -C "$partial"
mv "$partial" "$dir"
