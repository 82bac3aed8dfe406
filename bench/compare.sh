#!/usr/bin/env bash
# Measures puts at 256 callers with this build and another one, in turn: three hub nodes and one region on this machine. Once on a new cluster, and once on a
# restored one, whose 1,000,000 keys are older than its change log: there a put also keeps the value that it replaces.
#   bench/compare.sh CHECKOUT     a checkout of the other build, such as 'git worktree add' makes. ROUNDS: by default 3
set -euo pipefail
if [[ $# -ne 1 || ! -f "$1/Quicksilver.Orleans.sln" ]]; then
    sed -n '2,4s/^# //p' "${BASH_SOURCE[0]}" >&2
    exit 2
fi

other="$(cd "$1" && pwd)"
cd "$(dirname "${BASH_SOURCE[0]}")/.."
this="$PWD"
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
for project in "$this"/{bench/Load,src/Silo,src/Cli,infra/local/LocalCluster} "$other"/{src/Silo,src/Cli,infra/local/LocalCluster}; do
    dotnet build "$project" -c Release -v quiet -clp:ErrorsOnly >&2
done

directory="$(mktemp -d /tmp/quicksilver-bench-XXXXXX)"
data="$directory/cluster"
build="$other"
cluster() { dotnet run -c Release --no-build --project "$build/infra/local/LocalCluster" -- "$@" --data "$data" >/dev/null; }
qs() { "$build/artifacts/bin/Quicksilver.Cli/release/qs" "$@" >/dev/null; }
gateway() { grep -o "{[^}]*\"node\": *\"$1\"[^}]*}" <(tr -d '\n' <"$data/cluster.json") | grep -o '"gateway": *"[^"]*"' | cut -d'"' -f4; }
load() { artifacts/bin/Load/release/Quicksilver.Load --json --concurrency 256 -g "$(gateway hub-0)" -g "$(gateway hub-1)" -g "$(gateway hub-2)" "$@"; }
trap 'cluster down || true; rm -rf "$directory"' EXIT

cluster up --regions eu
load --scenario get --keys 1000000 --seconds 1 --warmup 0 >/dev/null
qs backup "$directory/backup" --gateway "$(gateway hub-0)"
cluster down

for _ in $(seq "${ROUNDS:-3}"); do
    for state in new restored; do
        for build in "$other" "$this"; do
            rm -rf "$data"
            if [[ $state == restored ]]; then
                qs restore "$directory/backup" "$data/data/hub-0"
            fi

            cluster up --regions eu
            load --scenario put --keyspace warm --seconds 1 --warmup 25 >/dev/null
            echo "$state $([[ $build == "$this" ]] && echo this || echo other) $(load --scenario put --keys 1000000 --seconds 10 --warmup 3 | grep -o '"perSecond":[0-9]*')"
            cluster down
        done
    done
done
