# Copy this to .github/workflows of a repository that has configuration. A pull request shows the plan, and its merge applies it.
#   shop/appsettings.json   settings, for the keyspace shop
#   routes/                 one file per key, for the staged keyspace routes
# It needs the variable QUICKSILVER_GATEWAY (HTTP ports of nodes, which the runner must reach), the cluster's ca.pem in the repository,
# and no secret: each job uses its own token. docs/identity.md has the issuer and the two trust rules.
name: Configuration

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read
  id-token: write

env:
  QUICKSILVER_GATEWAY: ${{ vars.QUICKSILVER_GATEWAY }}
  QUICKSILVER_AUTHORITIES: ca.pem
  QUICKSILVER_TOKEN_COMMAND: >-
    curl -fsS -H "Authorization: Bearer $ACTIONS_ID_TOKEN_REQUEST_TOKEN" "$ACTIONS_ID_TOKEN_REQUEST_URL&audience=quicksilver" | jq -r .value
  OWNER: ${{ github.repository }}
  QS_VERSION: 0.8.0

jobs:
  plan:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5.0.0
      - uses: actions/setup-dotnet@v5.0.0
        with:
          dotnet-version: 11.0.x
      - name: Install qs
        run: dotnet tool install --global Quicksilver.Orleans.Cli --version "$QS_VERSION"
      # Add --keys-only if not all readers of this log may see the values.
      - name: Plan
        run: |
          qs plan shop shop/appsettings.json --format appsettings --owner "$OWNER"
          qs plan routes.next routes/ --owner "$OWNER"

  apply:
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    environment: production
    outputs:
      revision: ${{ steps.apply.outputs.revision }}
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
          dotnet-version: 11.0.x
      - name: Install qs
        run: dotnet tool install --global Quicksilver.Orleans.Cli --version "$QS_VERSION"
      - name: Apply
        id: apply
        run: |
          set -o pipefail
          commit=$(git rev-parse HEAD)
          qs apply shop shop/appsettings.json --format appsettings --owner "$OWNER" --note "$commit"
          qs apply routes.next routes/ --owner "$OWNER" --note "$commit" | tee "$RUNNER_TEMP/routes"
          sed -n '$s/.* revision \([0-9]*\).*/revision=\1/p' "$RUNNER_TEMP/routes" >> "$GITHUB_OUTPUT"

  # Outside of the concurrency group: a revert must not wait for the rollout that it is to stop.
  wait:
    needs: apply
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    environment: production
    steps:
      - uses: actions/checkout@v5.0.0
      - uses: actions/setup-dotnet@v5.0.0
        with:
          dotnet-version: 11.0.x
      - name: Install qs
        run: dotnet tool install --global Quicksilver.Orleans.Cli --version "$QS_VERSION"
      - name: Wait for all rings
        run: |
          revision="${{ needs.apply.outputs.revision }}"
          qs rollout wait routes --revision "$revision"
