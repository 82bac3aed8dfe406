#!/usr/bin/env bash
# Compares this build with another checkout, each with its own client and its own hub and region: gets of a plain and of a staged
# keyspace, in turn, and the CPU of a node for 5,000 readers that report, at the same time. It takes 9 minutes after the builds.
#   bench/readers.sh [--no-build] CHECKOUT     PAIRS: of runs for each keyspace, by default 5
set -euo pipefail
build=1
[[ ${1:-} != --no-build ]] || { build=; shift; }
if [[ $# -ne 1 || ! -f "$1/Quicksilver.Orleans.sln" ]]; then
    sed -n '2,4s/^# //p' "${BASH_SOURCE[0]}" >&2
    exit 2
fi

declare -A root gateway http pid
root[other]="$(cd "$1" && pwd)"
cd "$(dirname "${BASH_SOURCE[0]}")/.."
root[this]="$PWD"
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 LC_ALL=C
for project in {"$PWD","${root[other]}"}/{bench/Load,src/Silo,src/Cli} infra/local/LocalCluster; do
    [ -z "$build" ] || dotnet build "$project" -c Release -v quiet -clp:ErrorsOnly >&2
done

cluster=artifacts/bin/LocalCluster/release/LocalCluster
load=artifacts/bin/Load/release/Quicksilver.Load
directory="$(mktemp -d /tmp/quicksilver-bench-XXXXXX)"
trap 'for data in "$directory"/*/; do "$cluster" down --data "$data" >/dev/null || true; done; rm -rf "$directory"' EXIT

# start_gets BUILD KEYSPACE WARMUP SECONDS. Without profiling, the client has compiled its code within the warm-up.
start_gets() {
    DOTNET_TieredPGO=0 "${root[$1]}/$load" --scenario get --json --gateway "${gateway[$1]}" --keyspace "$2" --keys 10000 --concurrency 64 \
        --warmup "$3" --seconds "$4" >"$directory/$1.json" &
}
gets() { start_gets "$@"; wait $!; }
rate() { grep -o '"perSecond":[0-9]*' "$directory/$1.json" | cut -d: -f2; }

port=32160
for side in this other; do
    bin=${root[$side]}/artifacts/bin
    started=$("$cluster" up --hubs 1 --regions eu --data "$directory/$side" --base-port $port \
        --executable "$bin/Quicksilver.Silo/release/Quicksilver.Orleans.Silo")
    port=$((port + 8))
    read -r _ _ _ _ "gateway[$side]" _ "http[$side]" _ "pid[$side]" < <(grep '^eu-0 ' <<<"$started")
    read -r _ _ _ _ hub _ < <(grep '^hub-0 ' <<<"$started")
    gets $side staged 0 0.1
    "$bin/Quicksilver.Cli/release/qs" rollout set staged --ring eu --gateway "$hub" --timeout 60 >/dev/null
    gets $side plain 10 0.1
done

# The clients take turns of 0.1 s, because the speed of a shared machine changes within seconds by more than the builds differ.
for _ in $(seq "${PAIRS:-5}"); do
    for keyspace in plain staged; do
        clients=()
        for side in $(shuf -e this other); do
            start_gets "$side" $keyspace 16 10
            clients+=($!)
        done
        while kill -STOP "${clients[0]}" || kill -0 "${clients[1]}"; do
            kill -CONT "${clients[1]}" || true
            sleep 0.1
            clients=("${clients[1]}" "${clients[0]}")
        done 2>/dev/null
        echo "$(rate this) $(rate other)" >>"$directory/$keyspace.rates"
    done
done

for keyspace in plain staged; do
    awk '{ print $1 / $2, $2 }' "$directory/$keyspace.rates" | sort -n | awk -v text=$keyspace '
        { r[NR] = $1; rate += 2 * $2 }
        END { printf "Gets, %s, this to other: %.3f (%.2f to %.2f) of %d/s\n", text, r[int((NR + 1) / 2)], r[1], r[NR], rate / NR }'
done

# In the first round the nodes still compile.
reports() {
    "$load" reports --url "http://${http[$1]}" --pid "${pid[$1]}" --readers 5000 --readers 5000 --readers 5000 |
        sed "s/^/Reports, $1: /"
}
reports other &
reports this
wait $!
