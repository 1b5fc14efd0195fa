name: Stage

on:
  workflow_call:
    inputs:
      stage:
        type: string
        required: true

permissions:
  contents: read

jobs:
  run:
    name: ${{ inputs.stage }}
    runs-on: ubuntu-latest
    # The stages install Debian's packages, and some tests create namespaces and cgroups.
    container:
      image: node:26-bookworm
      options: --privileged --init
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests of the chart read earlier commits.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
      # The builds of setup-python are made for the runner's Ubuntu, and need a newer C library than the container has.
      - if: inputs.stage == 'clients'
        run: |
          version=$(cat conformance/clients/python/.python-version)
          micromamba create -y -q -p "$PWD/.build/python" -c conda-forge "python=$version"
          echo "$PWD/.build/python/bin" >>"$GITHUB_PATH"
      - if: inputs.stage == 'clients'
        uses: actions/setup-java@v5
        with: { distribution: temurin, java-version: 25 }
      - if: inputs.stage == 'clients'
        uses: stCarolas/setup-maven@v5
        with: { maven-version: 3.10.3 }
      - if: inputs.stage == 'clients'
        uses: dtolnay/rust-toolchain@stable
      - uses: actions/cache@v4
        with:
          path: conformance/.bin
          key: etcd-${{ inputs.stage }}-${{ hashFiles('conformance/go/**', 'conformance/clients/**') }}
      # A program counts as built if it is newer than its sources, which the checkout has just written.
      - run: find conformance/.bin -maxdepth 1 -type f -exec touch {} + 2>/dev/null || true
      - run: git config --global --add safe.directory "$PWD" && .ci/run "$STAGE"
        env:
          STAGE: ${{ inputs.stage }}
