name: CI

on:
  push:
    branches: [main]
  pull_request:
  # These two run `.ci/run --release`.
  schedule:
    - cron: '17 3 * * 1'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    name: ${{ matrix.command }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        # .ci/run leaves out the interop tests that need long Go builds.
        command:
          - ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '.ci/run --release' || '.ci/run' }}
          - npm run test:interop
    steps:
      - uses: actions/checkout@v5
        with:
          # The compatibility tests build the previous release from its commit.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          # The oldest supported version. .ci/run installs its other tools with the runner's conda and apt.
          node-version: 26
          cache: npm
      - uses: actions/setup-go@v6
        with:
          go-version-file: test/verification/interop/go/go.mod
          cache-dependency-path: test/verification/interop/*/go.sum
      - run: ${{ matrix.command }}
