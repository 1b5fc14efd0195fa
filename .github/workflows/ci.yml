name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  stage:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-latest
    # The stages install Debian's packages, and some tests create namespaces and cgroups.
    container:
      image: node:24-bookworm
      options: --privileged --init
    timeout-minutes: ${{ matrix.stage == 'nightly' && 360 || 30 }}
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(contains(fromJSON('["push", "pull_request"]'), github.event_name) && '["readme", "check", "tests", "random", "packages", "etcd", "faults"]' || '["nightly"]') }}
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests of the chart upgrade from earlier commits.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
      - run: git config --global --add safe.directory "$PWD" && .ci/run ${{ matrix.stage }}
