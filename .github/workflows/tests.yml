# The quick and the integration tests for every change. Every night, each area of the soak tests in a job of its own, and the quick
# tests on a busy machine.
# test.sh installs what they need, and fails if one is skipped.
name: Tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      soak:
        description: Run the soak tests
        type: boolean
        default: false

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      runs: ${{ steps.list.outputs.runs }}
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - id: list
        env:
          SOAK: ${{ github.event_name == 'schedule' || inputs.soak }}
        run: |
          runs='["quick", "integration"]'
          if [ "$SOAK" = true ]; then
            runs=$(grep -o '^[a-z][a-z-]*' tests/areas.txt | jq -Rnc '["quick-under-load", "integration"] + ([inputs] | unique)')
          fi
          echo "runs=$runs" >>"$GITHUB_OUTPUT"

  test:
    name: ${{ matrix.run }}
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        run: ${{ fromJSON(needs.plan.outputs.runs) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # Debian, because Ubuntu lacks some of the packages. The tests trace processes, and make network namespaces, loop devices,
    # control groups and containers.
    container:
      image: debian:12
      options: --init --privileged --cgroupns=host
      volumes:
        - /dev:/dev
        - containers:/var/lib/containers
    env:
      CI: "true"
    steps:
      - name: Install what the following steps need
        run: apt-get update -qq && apt-get install -y -qq bzip2 ca-certificates curl git libicu72
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
          # The last release is built from its commit.
          fetch-depth: 0
      - name: Let git read the clone, which belongs to the user of the runner
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-dotnet@v5.0.0
        with:
          global-json-file: global.json
          # The oldest SDK, for the quick start.
          dotnet-version: 11.0.100
      - uses: actions/setup-node@v5.0.0
        with:
          node-version: 26.15.1
      - uses: mamba-org/setup-micromamba@v3.2.1
        with:
          micromamba-version: 2.9.0-0
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Type checks and linters
        if: matrix.run == 'quick'
        run: .ci/lint
      - name: Quick tests
        if: matrix.run == 'quick'
        run: ./test.sh
      - name: Quick start with the oldest SDK
        if: matrix.run == 'quick'
        run: .ci/oldest-sdk
      - name: Integration tests
        if: matrix.run == 'integration'
        run: ./test.sh --integration
      - name: Quick tests beside a busy loop on each processor
        if: matrix.run == 'quick-under-load'
        run: |
          for _ in $(seq "$(nproc)"); do
            timeout 1h sh -c 'while :; do :; done' >/dev/null 2>&1 &
          done
          ./test.sh
      - name: Soak tests
        if: ${{ !startsWith(matrix.run, 'quick') && matrix.run != 'integration' }}
        env:
          AREA: ${{ matrix.run }}
        run: ./test.sh --soak "$AREA"
      - name: Store the results, and the logs of nodes after a failure
        if: always()
        uses: actions/upload-artifact@v7.0.1
        with:
          name: test-results-${{ matrix.run }}
          path: artifacts/test-results
          overwrite: true
          retention-days: 14
