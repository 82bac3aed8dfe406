#!/usr/bin/env bash
# Builds the container image on Debian 12, from this clone, the .NET runtime on NuGet and packages of Debian. No other image is pulled.
#   infra/image/build.sh NAME:TAG        builds it with buildah
#   infra/image/build.sh                 only collects its files, in artifacts/image
# Options, before the name:
#   --arch amd64|arm64    builds for that processor, without emulation, and with Debian's newest packages
#   --node DIRECTORY      takes a node that is published already
set -euo pipefail

usage() {
    echo "usage: infra/image/build.sh [--arch amd64|arm64] [--node DIRECTORY] [NAME:TAG]" >&2
    exit 2
}

arch='' node=''
while [[ "${1:-}" == -* ]]; do
    [ $# -ge 2 ] || usage
    case $1 in
        --arch) arch=$2 ;;
        --node) node=$(realpath -e "$2") ;;
        *) usage ;;
    esac
    shift 2
done
[ $# -le 1 ] || usage
processor=${arch:-$(dpkg --print-architecture)}
case $processor in
    amd64) platform=linux-x64 ;;
    arm64) platform=linux-arm64 ;;
    *) usage ;;
esac

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
files=$PWD/artifacts/image
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

rm -rf "$files"
mkdir -p "$files"/{etc/ssl/certs,tmp,var/lib/dpkg/status.d}
# Compiled ahead of time, both start sooner and with less processor time.
publish=(-c Release -p:PublishReadyToRun=true --nologo -v quiet)
[ -z "$arch" ] || publish+=(-r "$platform")
if [ -n "$node" ]; then
    cp -r "$node" "$files/node"
else
    dotnet publish src/Silo "${publish[@]}" -o "$files/node"
fi
# The operator brings qs with it.
dotnet publish src/Operator "${publish[@]}" -o "$files/qs"
infra/image/runtime.sh "$platform" "$files/dotnet"

cd "$work"
apt=(apt-get -qq -o APT::Sandbox::User=root)
if [ -n "$arch" ]; then
    # Lists of its own, so that the architectures, lists and caches of the machine stay as they are.
    mkdir -p apt/lists/partial apt/sources
    cat >apt/apt.conf <<END
#clear APT::Architectures;
#clear APT::Update;
APT::Architecture "$arch";
APT::Architectures { "$arch"; };
APT::Update::Error-Mode "any";
Acquire::Languages "none";
Dir::State "$work/apt";
Dir::State::status "/dev/null";
Dir::Cache "$work/apt";
Dir::Etc::sourceparts "$work/apt/sources";
END
    # Debian's sources are in this file or in sources.list. Those of others may not have the architecture.
    [ ! -f /etc/apt/sources.list.d/debian.sources ] || cp /etc/apt/sources.list.d/debian.sources apt/sources/
    apt+=(-c "$work/apt/apt.conf")
    "${apt[@]}" update
fi
# Of gcc-12-base only the license of the two libraries of GCC is used, and of base-files the name of the system.
"${apt[@]}" download libc6 libgcc-s1 libstdc++6 libssl3 ca-certificates gcc-12-base base-files
dpkg-deb -x base-files_*.deb base
cp base/usr/lib/os-release "$files/etc/"
rm base-files_*.deb
for package in *.deb; do
    dpkg-deb -x "$package" root
    # Where scanners look for the packages of an image without dpkg.
    dpkg-deb -f "$package" >"$files/var/lib/dpkg/status.d/${package%%_*}"
done
cat root/usr/share/ca-certificates/mozilla/*.crt >"$files/etc/ssl/certs/ca-certificates.crt"
(cd root && find usr/share/doc -name copyright -exec cp --parents -t "$files" {} +)
rm -rf root/usr/share root/usr/sbin root/usr/lib/*/{gconv,perl-base} root/etc
cp -r root/. "$files/"
cp "$OLDPWD/LICENSE" "$files/"
chmod -R a+rX "$files"
chmod 1777 "$files/tmp"

[ $# -eq 0 ] || buildah build --quiet --platform "linux/$processor" --tag "$1" --file "$OLDPWD/infra/image/Containerfile" "$files"
