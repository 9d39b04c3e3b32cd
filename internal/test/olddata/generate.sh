#!/usr/bin/env bash
# Writes one data set with the programs of an earlier commit. doc.go describes the result.
#
#   generate.sh single|cluster LEVEL BIN_DIR
#
# BIN_DIR holds scribe-node and scribe, built from a commit whose highest feature level is LEVEL.
set -euo pipefail

kind=$1 level=$2 bin=$(realpath "$3")
output=$(realpath "$(dirname "$0")")/testdata/$kind-$level.tar.gz
work=$(mktemp -d)
pids=()

# kill_nodes leaves the directories as a crash does, with commands that only the log holds.
kill_nodes() {
  if ((${#pids[@]})); then
    kill -KILL "${pids[@]}"
    wait "${pids[@]}" 2>/dev/null || true
  fi
  pids=()
}
trap 'kill_nodes; rm -rf "$work"' EXIT
mkdir -p "$work"/set/{user,want,store}
cd "$work/set"

# Member N listens for Raft on port+N, as Set.RaftAddr expects, and for HTTP on port+5+N.
port=$((7100 + 10 * level))
if [[ $kind == single ]]; then
  port=$((port + 400))
fi
unset "${!SCRIBE_@}"
export HOME=$work XDG_CONFIG_HOME=$work AWS_EC2_METADATA_DISABLED=true
export SCRIBE_ENDPOINT=http://127.0.0.1:$((port + 6))

start_node() {
  local id=$1
  shift
  local settings=(SCRIBE_TIER_DIR=store SCRIBE_STORAGE_WAL_FILE_BYTES=1MiB SCRIBE_TIER_CACHE_BYTES=0)
  if ((level >= 5)); then
    settings+=(SCRIBE_DISCOVERY_BROADCAST=false SCRIBE_DISCOVERY_MULTICAST=false)
  fi
  if has_subjects; then
    settings+=(SCRIBE_ERASURE_MASTER_KEY_FILE=user/master.key SCRIBE_ERASURE_DIR=keys)
  fi
  env -u SCRIBE_ENDPOINT "${settings[@]}" "$bin/scribe-node" --data-dir "node-$id" --node-id "$id" \
    --listen "127.0.0.1:$((port + 5 + id))" --raft-listen "127.0.0.1:$((port + id))" \
    --log-level error "$@" &
  pids+=($!)
}

has_subjects() { [[ $kind == single ]] && ((level >= 5)); }

scribe() { "$bin/scribe" "$@"; }

# request METHOD PATH [CURL_ARGUMENT...] prints the response's body, and fails on an error status.
request() {
  curl --silent --show-error --fail-with-body --noproxy '*' --request "$1" "$SCRIBE_ENDPOINT$2" \
    ${SCRIBE_KEY:+--header "Authorization: Bearer $SCRIBE_KEY"} "${@:3}"
}

# number NAME prints the first JSON field of that name on standard input.
number() { grep -oE "\"$1\": ?[0-9]+" | sed -n '1s/.*: \?//p'; }

tree_size() { request GET /cluster/status | number tree_size; }

await_level() {
  for _ in {1..600}; do
    if request GET /readyz &>/dev/null; then
      if ((level == 0)) || [[ $(request GET /cluster/status | number level) == "$level" ]]; then
        return
      fi
    fi
    sleep 0.1
  done
  echo "the ledger did not become ready at level $level" >&2
  return 1
}

# write_round N makes each kind of write that the level has. The test repeats the two requests with
# an idempotency key, byte for byte.
write_round() {
  local n=$1
  request PUT /v1/kv/greeting --data "hello $n"
  request PUT "/v1/kv/odd%00%FF//$n" --data ''
  request PUT "/v1/kv/gone/$n" --data soon --header 'If-None-Match: *'
  request DELETE "/v1/kv/gone/$n"
  request PUT "/v1/kv/once/$n" --data once --header "Idempotency-Key: put-$n" \
    --header 'Content-Type: text/plain' >"want/put-$n.json"
  request POST /v1/batch --header "Idempotency-Key: batch-$n" --header 'Content-Type: application/json' \
    --data '{"ops": [{"op": "put", "key": "left", "value": "l"}, {"op": "put", "key": "right", "value": "r"}]}' \
    >"want/batch-$n.json"
  scribe put "orders/$n" "{\"customer\":\"ann\",\"amount\":$n}"
  if has_subjects; then
    scribe put "people/kept/$n" "kept $n" --subject kept
    scribe put "people/leaving/$n" "leaving $n" --subject leaving
  fi
  if ((level >= 6)); then
    scribe add balance 10 --idempotency-key "add-$n"
  fi
  if ((level >= 9)); then
    scribe pay "transfers/$n" accounts/bank accounts/ann 5
  fi
  if ((level >= 11)); then
    scribe accounts set - <<<'{"records": "holds/", "accounts": [{"prefix": "wallets/", "unit": "EUR"}]}'
    scribe holds reserve "holds/$n" wallets/ann 5 --for 1h
  fi
}

# write_segments leaves a compacted and a flushed segment in the store only, and one on the disk.
write_segments() {
  for n in 1 2; do
    write_round "$n"
    request POST /v1/admin/seal
  done
  scribe compact --full
  write_round 3
  request POST /v1/admin/seal | number sealed_through >want/archived-seq
  request POST '/v1/admin/tier?evict=1'
  write_round 4
  request POST /v1/admin/seal
}

# save_user_files writes what a user keeps outside the ledger.
save_user_files() {
  if ((level == 0)); then
    scribe verify greeting --state user/client.state
    return
  fi
  local key_flag=--key
  if [[ $(scribe verify --help) == *--verifier-key* ]]; then
    key_flag=--verifier-key
  fi
  scribe checkpoint "$key_flag" >user/ledger.pub
  local trust=("$key_flag" user/ledger.pub)
  scribe verify greeting "${trust[@]}" --state user/client.state
  scribe verify greeting "${trust[@]}" --save user/saved-inclusion.tlog-proof
  if ((level >= 5)); then
    scribe verify greeting "${trust[@]}" --latest --save user/saved-latest.json
    scribe verify --prefix orders/ "${trust[@]}" --save user/saved-range.json
    scribe evidence --prefix orders/ "${trust[@]}" --output user/saved-evidence.html
    scribe evidence --index by-customer --eq ann "${trust[@]}" --output user/saved-index.json
    scribe subject receipt erased "${trust[@]}" --output user/saved-receipt.json
  fi
  if ((level >= 6)); then
    scribe key add shop --tenant shop --to user/shop.key
    SCRIBE_KEY=$(<user/shop.key) scribe put shop/item pencil
    SCRIBE_KEY=$(<user/shop.key) scribe verify shop/item "${trust[@]}" --state user/shop.state
  fi
  scribe audit "${trust[@]}" --state user/audit.state
  tree_size >want/backup-size
  scribe backup backup
}

record_expectations() {
  sleep 2 # lets the ledger append the records that it still owes, and the followers apply them
  local size
  size=$(tree_size)
  request GET '/v1/entries?from=0' --header 'Accept: application/x-ndjson' >want/entries.ndjson
  request GET "/v1/proof/consistency?from=1&to=$size" >want/consistency.json
  for n in 1 2 3 4 5; do
    request GET "/verify/once/$n" >"want/proof-$n.json"
  done
}

if has_subjects; then
  head -c 32 /dev/urandom | base64 >user/master.key
  chmod 600 user/master.key
fi
if [[ $kind == cluster ]]; then
  for id in 1 2 3; do
    start_node "$id" --initial-cluster \
      "1=127.0.0.1:$((port + 1)),2=127.0.0.1:$((port + 2)),3=127.0.0.1:$((port + 3))"
  done
else
  start_node 1
fi
await_level

if [[ $kind == single ]] && ((level >= 4)); then
  scribe key add admin --role admin --to user/admin.key
  SCRIBE_KEY=$(<user/admin.key)
  export SCRIBE_KEY
fi
if has_subjects; then
  scribe index add by-customer --prefix orders/ --field customer
  scribe put people/erased secret --subject erased
  scribe erase erased --yes
fi
write_segments
if [[ $kind == single ]]; then
  save_user_files
fi
write_round 5
if has_subjects; then
  scribe index add by-amount --prefix orders/ --field amount:number
  scribe put people/late secret --subject late
  scribe erase late --yes
fi
record_expectations
kill_nodes

tar --create --sort=name --owner=0 --group=0 --numeric-owner --hard-dereference . | gzip -9n >"$output"
