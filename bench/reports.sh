#!/usr/bin/env bash
# Measures the CPU of a node for 5,000 readers with 200 routes each, at the same time as that of a node whose readers report only totals.
# It takes 4 minutes after the builds.
#   bench/reports.sh [--no-build]
set -euo pipefail
build=1
[[ ${1:-} != --no-build ]] || { build=; shift; }
if [[ $# -ne 0 ]]; then
    sed -n '2,4s/^# //p' "${BASH_SOURCE[0]}" >&2
    exit 2
fi

cd "$(dirname "${BASH_SOURCE[0]}")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 LC_ALL=C
for project in src/{Silo,Cli} bench/Load infra/local/LocalCluster; do
    [ -z "$build" ] || dotnet build "$project" -c Release -v quiet -clp:ErrorsOnly >&2
done

cluster=artifacts/bin/LocalCluster/release/LocalCluster
directory="$(mktemp -d /tmp/quicksilver-bench-XXXXXX)"
stop() {
    for data in "$directory"/*/; do
        "$cluster" down --data "$data" >/dev/null || true
    done
    rm -rf "$directory"
}
trap stop EXIT

# measure NAME PORT ROUTES. In the first round the node still compiles.
measure() {
    local bin=$PWD/artifacts/bin started gateway http pid
    started=$("$cluster" up --hubs 1 --regions eu --data "$directory/$1" --base-port "$2" \
        --executable "$bin/Quicksilver.Silo/release/Quicksilver.Orleans.Silo")
    read -r _ _ _ _ gateway _ http _ pid < <(grep '^eu-0 ' <<<"$started")
    "$bin/Quicksilver.Cli/release/qs" keyspace create bench-readers --gateway "$gateway" --timeout 60 >/dev/null
    "$bin/Quicksilver.Cli/release/qs" rollout set bench-readers --ring eu --gateway "$gateway" --timeout 60 >/dev/null 2>&1
    artifacts/bin/Load/release/Quicksilver.Load reports --url "http://$http" --pid "$pid" --routes "$3" \
        --readers 5000 --readers 5000 --readers 5000 | sed "s/^/$1: /"
}
measure totals 32168 0 &
measure routes 32160 200
wait $!
