# Fails if a package has an advisory, or if .NET has a newer patch than the one that is shipped. Dependabot proposes the updates.
name: Advisories

on:
  schedule:
    - cron: "43 5 * * *"
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5.0.0
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v5.0.0
        with:
          node-version: 26.15.1
      # An advisory database that is unreachable fails this step too.
      - name: NuGet
        run: infra/release/check.sh --advisories
      - name: npm
        if: ${{ !cancelled() }}
        working-directory: src/Dashboard/page
        run: npm audit --package-lock-only
      - name: .NET runtime
        if: ${{ !cancelled() }}
        run: infra/release/check.sh --runtime
