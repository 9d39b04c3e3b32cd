# The checks of a release. Start it for the commit before you tag that commit.
name: Release check

on:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release-check:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # The scripts install Debian's packages as root.
    container:
      image: node:26-bookworm
      options: --init --privileged # some checks create namespaces and mount file systems
    env:
      # The checkout belongs to the runner's user, so git would reject it as root.
      GIT_CONFIG_COUNT: "1"
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the checks build earlier releases
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true # a tool's module can require a later patch than go.mod
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: "25"
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      # actions/setup-python has no builds for Debian.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          environment-name: python
          create-args: python=3.15
      - run: .ci/release-check
        shell: micromamba-shell {0} # has that Python on its PATH
