#!/usr/bin/env bash
# Measures the time from a clone with restored packages to a ready development cluster, for HEAD and another commit in turn.
#   bench/first-start.sh COMMIT [ROUNDS]
set -euo pipefail
if [[ $# -lt 1 || $1 == -* ]]; then
    sed -n '2,3s/^# //p' "${BASH_SOURCE[0]}" >&2
    exit 2
fi

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
work=$(mktemp -d)
cluster=''
trap '[ -z "$cluster" ] || kill -- "-$cluster"; wait; rm -rf "$work"' EXIT
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

measure() {
    local began
    cd "$(mktemp -d -p "$work")"
    git clone --quiet --no-checkout "$root" .
    git checkout --quiet "$(git -C "$root" rev-parse "$1")"
    dotnet restore src/Silo >/dev/null

    # A newcomer has no compiler that is already running.
    dotnet build-server shutdown >/dev/null
    began=$SECONDS
    setsid dotnet run --project src/Silo >log 2>&1 &
    cluster=$!
    until grep -qs 'cluster is ready' log; do
        kill -0 "$cluster" 2>/dev/null || { cat log >&2; exit 1; }
        sleep 0.2
    done
    echo "$1: ready after $((SECONDS - began)) s"
    kill -- "-$cluster"
    wait
    cluster=''
}

for _ in $(seq "${2:-3}"); do
    measure "$1"
    measure HEAD
done
