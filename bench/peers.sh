#!/usr/bin/env bash
# Measures the published node and qs beside Redis, Garnet, etcd and NATS, in turn on this machine, and prints ratios. Arguments go to the program:
# bench/peers.sh --help. What is published and installed for it is in artifacts/peers.
set -euo pipefail
redis_version=8.8.0
garnet_version=2.2.13

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
peers=$root/artifacts/peers
program=$root/artifacts/bin/Peers/release/Quicksilver.Peers
arguments=" ${*//[,=]/ } "
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

has() { [[ $arguments == *" $1 "* ]]; }
fail() { echo "$1" >&2; exit 1; }
build() { has --no-build || (cd "$root" && dotnet "$@" -c Release --nologo -v quiet -clp:ErrorsOnly); }

# Whether a peer is measured: it is named by --only, or without that it belongs to the benchmark.
needs() { if has --only; then has "$1"; else [[ " $usual " == *" $1 "* ]]; fi; }

debian() {
    dpkg-query -W -f='${Status}' "$1" 2>/dev/null | grep -q 'install ok installed' && return
    [ "$(id -u)" -eq 0 ] && apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "$1" >/dev/null ||
        fail "This needs the Debian package $1: apt-get install $1"
}

build build bench/Peers/Peers.csproj
[ -x "$program" ] || fail "$program is missing. Run this without --no-build."
if has --chart || has --help || has -h; then
    exec "$program" "$@"
fi

# As docs/deployment.md and the image do: compiled ahead of time, for this machine.
build publish src/Silo -p:PublishReadyToRun=true -o "$peers/node"
build publish src/Cli -p:PublishReadyToRun=true -o "$peers/qs"

usual=etcd
has --reads && usual="redis garnet"
has --http && usual=
[ "${1-}" = fleet ] && usual="etcd nats"
echo "$(nproc) processors, $(grep -m 1 'model name' /proc/cpuinfo | cut -d: -f2-), $(awk '/MemTotal/ { printf "%d GiB", $2 / 1048576 }' /proc/meminfo)"
# Nodes and clients inherit these settings of the runtime.
env | grep -E '^DOTNET_(Tiered|TC_|ReadyToRun|[gG][cC]|ThreadPool_)' | sed 's/^/With /' || true
mkdir -p "$peers"

if needs redis || needs redis-tls; then
    if [ ! -x "$peers/redis-$redis_version/bin/redis-server" ]; then
        command -v micromamba >/dev/null ||
            fail "Redis $redis_version is installed from conda-forge by micromamba, which is not on the PATH. Install micromamba, or leave Redis out with --only."
        micromamba create --yes --quiet --prefix "$peers/redis-$redis_version" --override-channels -c conda-forge "redis-server==$redis_version"
    fi
    ln -sf "redis-$redis_version/bin/redis-server" "$peers/redis-server"
    "$peers/redis-server" --version | cut -d' ' -f1-3
fi
if needs garnet; then
    [ -x "$peers/garnet-$garnet_version/garnet-server" ] ||
        (cd "$root" && dotnet tool install garnet-server --version "$garnet_version" --tool-path "$peers/garnet-$garnet_version" >/dev/null)
    ln -sf "garnet-$garnet_version/garnet-server" "$peers/garnet-server"
    echo "Garnet $garnet_version"
fi
if needs etcd || needs etcd-tls; then
    debian etcd-server
    etcd --version | sed -n 1p
fi
if needs nats; then
    debian nats-server
    nats-server --version
fi
if has --http; then
    debian wrk
fi
exec "$program" "$@"
