#!/bin/sh
# Writes random secrets to .env next to compose.yaml. An existing file is kept, because the volumes
# were initialized with its secrets. It never gets an admin key either, which would lock out the
# ledger's clients permanently.
set -eu
file=$(dirname "$0")/.env
if [ -e "$file" ] && grep -q '^ADMIN_KEY=' "$file"; then
  echo "$file already exists; keeping it"
  exit
fi
if [ -e "$file" ]; then
  cat >&2 <<END
$file has no ADMIN_KEY, and the nodes would not start with an unprotected HTTP port. Add one of these to it:
  ADMIN_KEY=<a key from scribe key new>    every client then needs an access key
  ADMIN_KEY= and ALLOW_UNPROTECTED=true    on two lines; sets network.allow_unprotected, and leaves the ledger open
END
  exit 1
fi
umask 077
{
  for name in CLUSTER_SECRET S3_SECRET GRAFANA_PASSWORD; do
    echo "$name=$(od -An -N32 -tx1 /dev/urandom | tr -d ' \n')"
  done
  echo "ADMIN_KEY=scribe_$(head -c 4096 /dev/urandom | LC_ALL=C tr -dc a-z2-7 | cut -c 1-52)"
} >"$file"
echo "wrote $file"
