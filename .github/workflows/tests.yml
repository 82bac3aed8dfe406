# The fast tests for every change, and the soak tests every night. test.sh installs what they need, and fails if one is skipped.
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
  test:
    name: ${{ (github.event_name == 'schedule' || inputs.soak) && 'soak' || 'fast' }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (github.event_name == 'schedule' || inputs.soak) && 360 || 60 }}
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
      - uses: actions/setup-dotnet@v5.0.0
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v5.0.0
        with:
          node-version: 24.16.0
      - uses: mamba-org/setup-micromamba@v3.2.1
        with:
          micromamba-version: 2.9.0-0
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Fast tests
        if: github.event_name != 'schedule' && !inputs.soak
        run: .ci/run
      - name: Soak tests
        if: github.event_name == 'schedule' || inputs.soak
        run: ./test.sh --soak
