# Copy this to .github/workflows of a repository that has configuration. A pull request shows the plan, and its merge applies it.
#   shop/appsettings.json   settings, for the keyspace shop
#   routes/                 one file per key, for the staged keyspace routes
# It needs the variable QUICKSILVER_GATEWAY (HTTP ports of nodes, which the runner must reach) and two secrets from qs access add:
#   QUICKSILVER_PLAN_KEY    of the repository; it may only read
#   QUICKSILVER_APPLY_KEY   of the environment production, which only the branch main may use
name: Configuration

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

env:
  QUICKSILVER_GATEWAY: ${{ vars.QUICKSILVER_GATEWAY }}
  OWNER: ${{ github.repository }}
  QS_VERSION: 0.3.0

jobs:
  plan:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5.0.0
      - uses: actions/setup-dotnet@v5.0.0
        with:
          dotnet-version: 10.0.x
      - name: Install qs
        env:
          KEY: ${{ secrets.QUICKSILVER_PLAN_KEY }}
        run: |
          dotnet tool install --global Quicksilver.Orleans.Cli --version "$QS_VERSION"
          (umask 077; printenv KEY >"$RUNNER_TEMP/qs.key")
          echo "QUICKSILVER_CREDENTIALS=$RUNNER_TEMP/qs.key" >>"$GITHUB_ENV"
      # Add --keys-only if not all readers of this log may see the values.
      - name: Plan
        run: |
          qs plan shop shop/appsettings.json --format appsettings --owner "$OWNER"
          qs plan routes.next routes/ --owner "$OWNER"

  apply:
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    environment: production
    # One run at a time, and none is cancelled while it applies.
    concurrency:
      group: quicksilver-apply
      cancel-in-progress: false
    steps:
      # The newest commit: a run that is started again later must not bring back old values.
      - uses: actions/checkout@v5.0.0
        with:
          ref: main
      - uses: actions/setup-dotnet@v5.0.0
        with:
          dotnet-version: 10.0.x
      - name: Install qs
        env:
          KEY: ${{ secrets.QUICKSILVER_APPLY_KEY }}
        run: |
          dotnet tool install --global Quicksilver.Orleans.Cli --version "$QS_VERSION"
          (umask 077; printenv KEY >"$RUNNER_TEMP/qs.key")
          echo "QUICKSILVER_CREDENTIALS=$RUNNER_TEMP/qs.key" >>"$GITHUB_ENV"
      - name: Apply
        run: |
          set -o pipefail
          commit=$(git rev-parse HEAD)
          qs apply shop shop/appsettings.json --format appsettings --owner "$OWNER" --note "$commit"
          qs apply routes.next routes/ --owner "$OWNER" --note "$commit" | tee "$RUNNER_TEMP/routes"
      - name: Wait for all rings
        run: |
          revision=$(sed -n '$s/.* revision \([0-9]*\).*/\1/p' "$RUNNER_TEMP/routes")
          qs rollout wait routes --revision "$revision"
