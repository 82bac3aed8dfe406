#!/usr/bin/env bash
# Measures live configuration with 10,000 and 100,000 settings and ten changes a second. $1: seconds for each, by default 120.
# With --requests first: the requests per second of a web application with a staged keyspace, compared with a plain one. Needs wrk.
# With --segments first: the time of a flag's evaluation with 20 segments, compared with groups.
# With --reads first: the time to read a setting and to evaluate a flag in a ring, with and without a change that is not in use.
# With --calls: the time of each call of settings and flags, at a usual size and at ten times that.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
dotnet build bench/Settings/Settings.csproj -c Release --nologo -v quiet -clp:ErrorsOnly
echo "$(nproc) processors, $(grep -m 1 'model name' /proc/cpuinfo | cut -d: -f2-), $(awk '/MemTotal/ { printf "%d GiB", $2 / 1048576 }' /proc/meminfo)"
exec artifacts/bin/Settings/release/Quicksilver.Settings "$@"
