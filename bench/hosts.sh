#!/usr/bin/env bash
# Measures how long writes pause when the host of the leader is dropped, alongside etcd, and how long each kind of client stays on a silent
# connection. Hosts are network namespaces, so it needs root. Arguments go to the program: bench/hosts.sh --help.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
[ "$(id -u)" -eq 0 ] || { echo "This needs root, for network namespaces." >&2; exit 1; }
for package in etcd-server redis-server nftables iproute2; do
    dpkg-query -W -f='${Status}' "$package" 2>/dev/null | grep -q 'install ok installed' && continue
    apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "$package" >/dev/null ||
        { echo "This needs the Debian package $package: apt-get install $package" >&2; exit 1; }
done
dotnet build bench/Hosts/Hosts.csproj -c Release --nologo -v quiet -clp:ErrorsOnly
echo "$(nproc) processors, $(grep -m 1 'model name' /proc/cpuinfo | cut -d: -f2-), $(awk '/MemTotal/ { printf "%d GiB", $2 / 1048576 }' /proc/meminfo), $(etcd --version | head -1)"
exec artifacts/bin/Hosts/release/Quicksilver.Hosts "$@"
