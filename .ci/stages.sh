# shellcheck shell=bash
# The settings and functions that .ci/run, .ci/release-check and .ci/nightly share.

export AWS_EC2_METADATA_DISABLED=true
export CI=true  # a browser test fails without Chromium, instead of skipping itself
export GOGC=400 # the compiler and the linters trade memory for time
# All stages use these flags and the Makefile's -trimpath, so that they compile each package once.
# make lint vets everything, and no check needs debug information.
GOFLAGS="$(go env GOFLAGS) -vet=off -gcflags=all=-dwarf=false"
export GOFLAGS

summary=()

format_duration() { printf '%3d:%02d' $(($1 / 60)) $(($1 % 60)); }

# report SECONDS VERDICT NAME prints the result of a stage, and keeps it for the summary.
report() {
  local line
  line=$(printf '%s  %-6s  %s' "$(format_duration "$1")" "$2" "$3")
  summary+=("$line")
  echo "=== $line"
}

# stage NAME COMMAND... runs a command, prints how long it took, and returns its status.
stage() {
  local name=$1 began=$SECONDS status=0 verdict=ok
  echo "=== $name: ${*:2}"
  "${@:2}" || status=$?
  if ((status != 0)); then verdict=FAILED; fi
  report $((SECONDS - began)) "$verdict" "$name"
  return "$status"
}

print_summary() {
  echo "=== Stages, in minutes and seconds"
  printf '%s\n' "${summary[@]}" "$(format_duration "$SECONDS")  total"
}
trap print_summary EXIT
