#!/usr/bin/env bash
# Measures qs plan against a hub of one node: from one file and from a directory, with 1 % of the keys changed, and with all keys new.
# Arguments: the numbers of keys, by default 10000 100000. BUILD=0 uses what is built.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
if [ "${BUILD:-1}" = 1 ]; then
    dotnet build infra/local/LocalCluster -c Release --nologo -v quiet -clp:ErrorsOnly
    dotnet publish src/Silo -c Release --nologo -v quiet -clp:ErrorsOnly -p:PublishReadyToRun=true -o artifacts/peers/node
    dotnet publish src/Cli -c Release --nologo -v quiet -clp:ErrorsOnly -p:PublishReadyToRun=true -o artifacts/peers/qs
fi
[ $# -gt 0 ] || set -- 10000 100000
directory=$(mktemp -d /tmp/quicksilver-bench-XXXXXX)
cluster() { dotnet run -c Release --no-build --project infra/local/LocalCluster -- "$@" --data "$directory/cluster" >/dev/null; }
trap 'cluster down || true; rm -rf "$directory"' EXIT
cluster up --hubs 1 --regions eu --executable artifacts/peers/node/Quicksilver.Orleans.Silo
QUICKSILVER_GATEWAY=$(grep -o '"gateway": *"[^"]*"' "$directory/cluster/cluster.json" | sed -n 1p | cut -d'"' -f4)
export QUICKSILVER_GATEWAY
qs() { artifacts/peers/qs/qs "$@" --timeout 60; }

# KEYS CHANGED: keys of 24 bytes and values of 100; every hundredth value is CHANGED.
rows() { awk -v keys="$1" -v changed="$2" 'BEGIN { for (i = 0; i < keys; i++) printf "key-%020d %0100d\n", i, i % 100 ? 0 : changed }'; }
records() { rows "$@" | awk '{ printf "{\"key\":\"%s\",\"value\":\"%s\"}\n", $1, $2 }'; }

measure() {
    local TIMEFORMAT="$1: %R s"
    shift
    sync
    for _ in 1 2 3; do time qs plan "$@" --in-parts >"$directory/plan"; done
    tail -n 1 "$directory/plan"
}

for keys in "$@"; do
    qs keyspace create "plan$keys" >/dev/null
    records "$keys" 0 >"$directory/keys.ndjson"
    measure "$keys keys, file, all new" "plan$keys" "$directory/keys.ndjson"
    qs apply "plan$keys" "$directory/keys.ndjson" --in-parts --keys-only >/dev/null
    records "$keys" 1 >"$directory/keys.ndjson"
    measure "$keys keys, file, 1 %% changed" "plan$keys" "$directory/keys.ndjson"
    mkdir "$directory/$keys"
    rows "$keys" 1 | awk -v directory="$directory/$keys" '{ file = directory "/" $1; print $2 >file; close(file) }'
    measure "$keys keys, directory, 1 %% changed" "plan$keys" "$directory/$keys"
done
