#!/usr/bin/env bash
# Measures staged keyspaces with a hub of one and a region: the time and memory of a step, the p99 of other puts meanwhile, and HTTP gets
# of a staged keyspace compared with those of a plain one. Needs wrk.
#   bench/rollouts.sh [--no-build] [--keys 10000 --keys 100000] [--rounds 3]     PAIRS: runs of wrk for each keyspace, by default 10
set -euo pipefail
options=() build=1
for option in "$@"; do
    case $option in
        --no-build) build= ;;
        --help | -h) exec sed -n '2,4s/^# //p' "${BASH_SOURCE[0]}" ;;
        *) options+=("$option") ;;
    esac
done

command -v wrk >/dev/null || { echo "wrk is missing. Install the Debian package wrk." >&2; exit 2; }
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 LC_ALL=C
for project in ${build:+bench/Load infra/local/LocalCluster src/Silo src/Cli}; do
    dotnet build "$project" -c Release --nologo -v quiet -clp:ErrorsOnly >&2
done

cluster=artifacts/bin/LocalCluster/release/LocalCluster
load=artifacts/bin/Load/release/Quicksilver.Load
directory="$(mktemp -d /tmp/quicksilver-bench-XXXXXX)"
trap '"$cluster" down --data "$directory/cluster" >/dev/null || true; rm -rf "$directory"' EXIT
started=$("$cluster" up --hubs 1 --regions eu --data "$directory/cluster" --base-port 32140)
read -r _ _ _ _ hub _ _ _ pid < <(grep '^hub-0 ' <<<"$started")
read -r _ _ _ _ _ _ http _ < <(grep '^eu-0 ' <<<"$started")

keys=10000
for keyspace in plain rings; do
    "$load" --scenario get --gateway "$hub" --keyspace $keyspace --keys $keys --concurrency 1 --warmup 0 --seconds 0.1 >/dev/null
done
artifacts/bin/Quicksilver.Cli/release/qs rollout set rings --ring eu --gateway "$hub" --timeout 60 >/dev/null
cat >"$directory/gets.lua" <<END
local requests = {}
function init()
  for i = 1, $keys do
    local number = tostring(i - 1)
    requests[i] = wrk.format("GET", wrk.path .. string.rep("k", 24 - #number) .. number)
  end
end
function request() return requests[math.random($keys)] end
END

# gets KEYSPACE SECONDS: per second. Fails if a get did.
gets() {
    wrk --threads 1 --connections 64 --duration "$2s" --script "$directory/gets.lua" "http://$http/v1/$1/" |
        awk '/Non-2xx|Socket errors/ { print >"/dev/stderr"; exit 1 } /^Requests\/sec/ { print $2 }'
}

# Until the node has compiled its code for good.
{ gets plain 8 && gets rings 8; } >/dev/null
declare -A rate
for pair in $(seq "${PAIRS:-10}"); do
    for keyspace in $([ $((pair % 2)) = 0 ] && echo plain rings || echo rings plain); do
        rate[$keyspace]=$(gets "$keyspace" 1)
    done
    awk -v staged="${rate[rings]}" -v plain="${rate[plain]}" 'BEGIN { print staged / plain, plain }' >>"$directory/pairs"
done
sort -n "$directory/pairs" | awk '{ r[NR] = $1; plain += $2 } END {
    median = (r[int((NR + 1) / 2)] + r[int(NR / 2) + 1]) / 2
    printf "HTTP gets, staged to plain: %.2f (%.2f to %.2f; goal: 0.97), plain %d/s\n", median, r[1], r[NR], plain / NR }'

"$load" rollouts --gateway "$hub" --pid "$pid" "${options[@]}"
