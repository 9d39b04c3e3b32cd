#!/usr/bin/env bash
# Usage: clients.sh RELEASE_DIR PROGRAMS_DIR, from the root of the repository; see make compat-clients.
#
# Runs the tests of the three clients of the release in RELEASE_DIR, with that release's scribe
# command, against the scribe-node in PROGRAMS_DIR.
set -euo pipefail
programs=$(realpath "$2")
source internal/test/compat/sdks.sh
enter_tree "$1"

export COMPAT_PROGRAMS=$PWD/.bin TEST_SCRIBE_NODE=$PWD/.bin/scribe-node
go build -o .bin/released/ ./cmd/scribe
cp "$programs/scribe-node" .bin/

# A restore writes a node's data directory, so it needs a program that knows the node's formats. The
# steps that follow it need one that knows the node's checklist.
cat >.bin/scribe <<END
#!/bin/sh
if [ "\$1" = restore ] || [ "\$1" = disaster ]; then exec "$programs/scribe" "\$@"; fi
exec "$PWD/.bin/released/scribe" "\$@"
END
chmod +x .bin/scribe

status=0
go test -tags sdk -count 1 -parallel 4 ./internal/test/e2e/sdk || status=1
# The examples are the subject of examples.sh. The vectors and the evidence page need no node, and
# test_headers expects the version of the installed package, which is the checkout's.
# test_depth_does_not_hide_an_error needs no node either, and expects an older Python's JSON errors.
run_python --ignore tests/test_docs.py --ignore tests/test_vectors.py --deselect tests/test_transport.py::test_headers \
  --deselect tests/test_transfer_records.py::test_depth_does_not_hide_an_error || status=1
run_typescript --exclude '**/{package,page,vectors}.test.ts' || status=1
exit "$status"
