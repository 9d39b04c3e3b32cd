#!/bin/sh
# Writes random secrets to .env next to compose.yaml. An existing file is kept, because the volumes
# were initialized with its secrets.
set -eu
file=$(dirname "$0")/.env
if [ -e "$file" ]; then
  echo "$file already exists; keeping it"
  exit
fi
umask 077
for name in CLUSTER_SECRET S3_SECRET GRAFANA_PASSWORD; do
  echo "$name=$(od -An -N32 -tx1 /dev/urandom | tr -d ' \n')"
done >"$file"
echo "wrote $file"
