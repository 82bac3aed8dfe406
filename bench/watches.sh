#!/usr/bin/env bash
# Measures applications that load and follow a keyspace over HTTP at the published node of a region, behind a hub of one: the node's CPU
# beside puts that they do not follow, the time until all have a put, and its memory.
#   bench/watches.sh [--no-build] [--node FILE] [--cells equal-5000x5,prefix-5000,principal-500] [--keys 10] [--puts 7] [--unrelated 20]
# --node adds the executable of another published node, in a cluster of its own; the two take turns.
# --reports measures the CPU for the reports of 5,000 readers instead.
set -euo pipefail
nodes=(artifacts/peers/node/Quicksilver.Orleans.Silo) options=() build=1 what=watches
while [ $# -gt 0 ]; do
    case $1 in
        --no-build) build= ;;
        --reports) what=reports ;;
        --node) nodes+=("$(realpath "${2:?--node needs the executable of a node}")"); shift ;;
        --help | -h) exec sed -n '2,6s/^# //p' "${BASH_SOURCE[0]}" ;;
        *) options+=("$1") ;;
    esac
    shift
done

cd "$(dirname "${BASH_SOURCE[0]}")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
if [ -n "$build" ]; then
    dotnet build bench/Load -c Release --nologo -v quiet -clp:ErrorsOnly
    dotnet build infra/local/LocalCluster -c Release --nologo -v quiet -clp:ErrorsOnly
    dotnet publish src/Silo -c Release --nologo -v quiet -clp:ErrorsOnly -p:PublishReadyToRun=true -o artifacts/peers/node
fi

cluster=artifacts/bin/LocalCluster/release/LocalCluster
directory="$(mktemp -d /tmp/quicksilver-bench-XXXXXX)"
trap 'for data in "$directory"/*/; do "$cluster" down --data "$data" >/dev/null || true; done; rm -rf "$directory"' EXIT
for i in "${!nodes[@]}"; do
    started=$("$cluster" up --hubs 1 --regions eu --data "$directory/$i" --base-port $((32100 + 8 * i)) --executable "${nodes[i]}")
    read -r _ _ _ _ _ _ http _ pid < <(grep '^eu-0 ' <<<"$started")
    options+=(--url "http://$http" --pid "$pid")
done

# The generator shares the processors with the node, so it reads on the thread that polls the sockets.
DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS=1 DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT=1 \
    artifacts/bin/Load/release/Quicksilver.Load "$what" "${options[@]}"
