#!/usr/bin/env bash
# Measures staged keyspaces with a hub of one and a region: the time and memory of a step, the p99 of other puts meanwhile, and HTTP gets
# of a staged keyspace compared with those of a plain one. Needs wrk.
#   bench/rollouts.sh [--no-build] [--keys 10000 --keys 100000] [--rounds 3]
# PAIRS: runs of wrk for each keyspace, by default 30. EARLIER: the executable of another published node, whose gets are compared too.
set -euo pipefail
options=() build=1
for option in "$@"; do
    case $option in
        --no-build) build= ;;
        --help | -h) exec sed -n '2,5s/^# //p' "${BASH_SOURCE[0]}" ;;
        *) options+=("$option") ;;
    esac
done

command -v wrk >/dev/null || { echo "wrk is missing. Install the Debian package wrk." >&2; exit 2; }
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 LC_ALL=C
for project in ${build:+bench/Load infra/local/LocalCluster src/Cli}; do
    dotnet build "$project" -c Release --nologo -v quiet -clp:ErrorsOnly >&2
done
[ -z "$build" ] || dotnet publish src/Silo -c Release --nologo -v quiet -clp:ErrorsOnly -p:PublishReadyToRun=true -o artifacts/peers/node >&2

cluster=artifacts/bin/LocalCluster/release/LocalCluster
load=artifacts/bin/Load/release/Quicksilver.Load
directory="$(mktemp -d /tmp/quicksilver-bench-XXXXXX)"
trap 'for data in "$directory"/*/; do "$cluster" down --data "$data" >/dev/null || true; done; rm -rf "$directory"' EXIT
keys=10000
declare -A url

# start NAME PORT EXECUTABLE KEYSPACE...: a cluster with these keyspaces.
start() {
    local started http keyspace
    started=$("$cluster" up --hubs 1 --regions eu --data "$directory/$1" --base-port "$2" --executable "$3")
    read -r _ _ _ _ hub _ _ _ pid < <(grep '^hub-0 ' <<<"$started")
    read -r _ _ _ _ _ _ http _ < <(grep '^eu-0 ' <<<"$started")
    for keyspace in "${@:4}"; do
        "$load" --scenario get --gateway "$hub" --keyspace "$keyspace" --keys $keys --concurrency 1 --warmup 0 --seconds 0.1 >/dev/null
        url[$keyspace]=http://$http/v1/$keyspace/
    done
}

[ -z "${EARLIER:-}" ] || start earlier 32148 "$EARLIER" older
start cluster 32140 artifacts/peers/node/Quicksilver.Orleans.Silo plain rings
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
    wrk --threads 1 --connections 64 --duration "$2s" --script "$directory/gets.lua" "${url[$1]}" |
        awk '/Non-2xx|Socket errors/ { print >"/dev/stderr"; exit 1 } /^Requests\/sec/ { print $2 }'
}

# compare KEYSPACE OTHER TEXT: the median of the ratios in each round, and their quartiles.
compare() {
    paste "$directory/$1.rates" "$directory/$2.rates" | awk '{ print $1 / $2, $2 }' | sort -n | awk -v text="$3" '
        { r[NR] = $1; rate += $2 }
        END { printf "HTTP gets, %s: %.3f (%.2f to %.2f) of %d/s\n", text, r[int((NR + 1) / 2)], r[int(NR / 4) + 1],
            r[NR - int(NR / 4)], rate / NR }'
}

# Until the nodes have compiled their code for good.
for keyspace in ${EARLIER:+older older} plain rings; do gets "$keyspace" 10 >/dev/null; done
for _ in $(seq "${PAIRS:-30}"); do
    for keyspace in $(shuf -e "${!url[@]}"); do
        gets "$keyspace" 1 >>"$directory/$keyspace.rates"
    done
done
compare rings plain "staged to plain"
if [ -n "${EARLIER:-}" ]; then
    compare plain older "plain to the earlier build"
    compare rings older "staged to the earlier build"
    "$cluster" down --data "$directory/earlier" >/dev/null
fi

"$load" rollouts --gateway "$hub" --pid "$pid" "${options[@]}"
