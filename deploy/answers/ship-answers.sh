#!/bin/sh
# Compresses the rotated answer logs in OUTBOX into DESTINATION/logs, and removes each original once
# its copy is durable. An interrupted run can be repeated. See docs/guides/gateway.md.
#
# Run this before logrotate, and not after it: a call in progress may still append to a file that has
# just been rotated.
set -eu
if [ $# -ne 2 ]; then
  echo "usage: ship-answers.sh OUTBOX DESTINATION" >&2
  exit 2
fi
outbox=$1
destination=$2
if [ ! -d "$destination/logs" ]; then
  echo "ship-answers.sh: $destination/logs does not exist; mount the auditor's volume, or create the directory" >&2
  exit 1
fi

umask 027
for file in "$outbox"/*; do
  [ -f "$file" ] || continue
  # The hash keeps the files of several gateways apart.
  sum=$(sha256sum <"$file")
  name=$(basename "$file")-$(printf %.16s "$sum").gz
  # An audit reads every file in logs, and would report a partial one as damaged.
  partial=$destination/$name.partial
  gzip <"$file" >"$partial"
  sync "$partial"
  mv "$partial" "$destination/logs/$name"
  sync "$destination/logs"
  rm "$file"
done
