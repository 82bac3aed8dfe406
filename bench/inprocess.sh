#!/usr/bin/env bash
# Measures reads of a replica in an application's own process beside RocksDB's own gets and LMDB. Arguments go to the program: bench/inprocess.sh --help.
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
[[ " $* " == *" --no-build "* ]] || (cd "$root" && dotnet build bench/InProcess/InProcess.csproj -c Release --nologo -v quiet -clp:ErrorsOnly)
dpkg-query -W -f='${Status}' liblmdb0 2>/dev/null | grep -q 'install ok installed' ||
    { [ "$(id -u)" -eq 0 ] && apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq liblmdb0 >/dev/null; } ||
    echo "With a glibc older than 2.38 this needs the Debian package liblmdb0: apt-get install liblmdb0" >&2
echo "$(nproc) processors, $(grep -m 1 'model name' /proc/cpuinfo | cut -d: -f2-), $(awk '/MemTotal/ { printf "%d GiB", $2 / 1048576 }' /proc/meminfo)"
env | grep -E '^DOTNET_(Tiered|TC_|ReadyToRun|[gG][cC]|ThreadPool_)' | sed 's/^/With /' || true
exec "$root/artifacts/bin/InProcess/release/Quicksilver.InProcess" "$@"
