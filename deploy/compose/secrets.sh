#!/bin/sh
# Writes random secrets into .env beside compose.yaml. A file that is there stays: the volumes were set up with it.
set -eu
file=$(dirname "$0")/.env
if [ -e "$file" ]; then
  echo "$file is there already, and stays as it is"
  exit
fi
umask 077
for name in CLUSTER_SECRET S3_SECRET GRAFANA_PASSWORD; do
  echo "$name=$(od -An -N32 -tx1 /dev/urandom | tr -d ' \n')"
done >"$file"
echo "wrote $file"
