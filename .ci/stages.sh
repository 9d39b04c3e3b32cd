# shellcheck shell=bash
# The settings and functions that .ci/run and .ci/release-check share.

export AWS_EC2_METADATA_DISABLED=true
export GOGC=400 # the compiler and the linters trade memory for time
# All stages use these flags and the Makefile's -trimpath, so that they compile each package once.
# make lint vets everything, and no check needs debug information.
GOFLAGS="$(go env GOFLAGS) -vet=off -gcflags=all=-dwarf=false"
export GOFLAGS

summary=()

format_duration() { printf '%3d:%02d' $(($1 / 60)) $(($1 % 60)); }

# stage NAME COMMAND... runs a command, prints how long it took, and returns its status.
stage() {
  local name=$1 began=$SECONDS status=0 verdict=ok line
  echo "=== $name: ${*:2}"
  "${@:2}" || status=$?
  if ((status != 0)); then verdict=FAILED; fi
  line=$(printf '%s  %-6s  %s' "$(format_duration $((SECONDS - began)))" "$verdict" "$name")
  summary+=("$line")
  echo "=== $line"
  return "$status"
}

print_summary() {
  echo "=== Stages, in minutes and seconds"
  printf '%s\n' "${summary[@]}" "$(format_duration "$SECONDS")  total"
}
trap print_summary EXIT
