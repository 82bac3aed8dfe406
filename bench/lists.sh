#!/usr/bin/env bash
# Measures the import and the undo of a list at the limit of one revision, and what reads and a kill switch feel of it.
# Arguments go to the program: bench/lists.sh --help. With --no-build first, it runs what was built before.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
if [[ ${1:-} == --no-build ]]; then shift; else dotnet build bench/Copies/Copies.csproj -c Release --nologo -v quiet -clp:ErrorsOnly; fi
echo "$(nproc) processors, $(grep -m 1 'model name' /proc/cpuinfo | cut -d: -f2-)," \
    "$(awk '/MemTotal/ { printf "%d GiB", $2 / 1048576 }' /proc/meminfo)"
exec artifacts/bin/Copies/release/Quicksilver.Copies scale lists "$@"
