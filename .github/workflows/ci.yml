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
  change:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    strategy:
      fail-fast: false
      matrix:
        stage: [readme, check, tests, packages, etcd, faults]
    uses: ./.github/workflows/stage.yml
    with:
      stage: ${{ matrix.stage }}

  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        stage:
          - longest_tests
          - random
          - raft_mutations
          - mutations_1
          - mutations_2
          - mutations_3
          - random_mutations
          - platforms
          - interfaces
          - clients
          - dashboard
          - firefox
          - clusters
          - agreement_old
          - agreement_new
          - disks
          - power_cuts
          - mistakes
          - autopilot
          - backup
          - autopilot_soak
          - leader_soak
          - twin
          - abusive
          - anonymous
          - honest
          - monitoring
          - upstream
          - robustness
          - deploy
          - production
          - production_soak
          - api_server
          - chart
          - chart_changes
          - kubeadm
    uses: ./.github/workflows/stage.yml
    with:
      stage: ${{ matrix.stage }}
