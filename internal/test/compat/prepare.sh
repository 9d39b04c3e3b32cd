#!/usr/bin/env bash
# Usage: prepare.sh COMMIT DIR
#
# Makes DIR the source tree of a release whose user has followed the changelog: its examples and
# tests have the upgrade steps in steps/, and its end-to-end tests run the programs in the folder
# $COMPAT_PROGRAMS.
set -euo pipefail
commit=$1 dir=$2 here=$(cd "$(dirname "$0")" && pwd)

rm -rf "$dir"
"$here/extract.sh" "$commit" "$dir"

shopt -s nullglob
for patch in "$here/programs.patch" "$here"/steps/*.patch; do
  patch --quiet --strip 1 --fuzz 0 --no-backup-if-mismatch --directory "$dir" <"$patch"
done
