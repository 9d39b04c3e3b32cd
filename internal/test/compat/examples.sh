#!/usr/bin/env bash
# Usage: examples.sh RELEASE_DIR PROGRAMS_DIR, from the root of the repository; see make compat-examples.
#
# Runs the documented examples of the release in RELEASE_DIR with the programs in PROGRAMS_DIR, and
# with the checkout's libraries.
set -euo pipefail
release=$(realpath "$1") programs=$(realpath "$2")
source internal/test/compat/sdks.sh
export COMPAT_PROGRAMS=$programs TEST_SCRIBE_NODE=$programs/scribe-node
status=0

# The release would otherwise build the same S3 server again.
mkdir -p "$release/.bin"
cp "$programs/versitygw" "$release/.bin"

# The release's own tests run its shell and Java examples, which use only the programs. The skipped
# tests compare the pages with the programs' lists of settings, commands and metrics, or run the
# examples in the programs' help, which are not the release's.
go test -C "$release" -count 1 -parallel 4 -timeout 30m ./internal/test/e2e/docs \
  -skip '^Test(ExampleConfiguration|Help|HelpExamples|MetricsPage|ToolMistakes|GoClientGuide)$' || status=1
go test -C "$release" -count 1 -timeout 20m -tags java ./internal/test/e2e/java -run '^TestPaymentsExample$' || status=1

# The other examples import a library, so they run in a copy of the checkout that has the release's pages.
copy=$release.examples
rm -rf "$copy"
mkdir "$copy"
git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$copy"
rm -r "$copy/docs" "$copy/examples"
cp -R "$release"/{README.md,docs,examples} "$copy"
cp "$release/sdk/python/tests/test_docs.py" "$copy/sdk/python/tests" # knows what those pages assume
enter_tree "$copy"

go test -count 1 ./examples/... || status=1
go test -count 1 ./internal/test/e2e/docs ./internal/test/e2e/cli -run '^Test(GoClientGuide|EmbeddedGuide)$' || status=1
run_python tests/test_docs.py -k 'not test_installed_package' || status=1
run_typescript test/package.test.ts -t 'tarball|example' || status=1
exit "$status"
