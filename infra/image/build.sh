#!/usr/bin/env bash
# Builds the container image on Debian 12, from this clone, the .NET runtime of this machine and packages of Debian. No other image is pulled.
#   infra/image/build.sh NAME:TAG        builds it with buildah
#   infra/image/build.sh                 only collects its files, in artifacts/image
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
files=$PWD/artifacts/image
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

rm -rf "$files"
mkdir -p "$files"/{dotnet/shared,etc/ssl/certs,tmp}
# Compiled ahead of time, both start sooner and with less processor time.
dotnet publish src/Silo -c Release -p:PublishReadyToRun=true -o "$files/node" --nologo -v quiet
# The operator brings qs with it.
dotnet publish src/Operator -c Release -p:PublishReadyToRun=true -o "$files/qs" --nologo -v quiet

# Of .NET only the newest runtime of the version that the node is built for.
dotnet=$(dirname "$(readlink -f "$(command -v dotnet)")")
cp -r "$dotnet/host" "$files/dotnet/"
for framework in Microsoft.NETCore.App Microsoft.AspNetCore.App; do
    version=$(dotnet --list-runtimes | awk -v name="$framework" '$1 == name && $2 ~ /^10\./ { last = $2 } END { print last }')
    mkdir "$files/dotnet/shared/$framework"
    cp -r "$dotnet/shared/$framework/$version" "$files/dotnet/shared/$framework/"
done

cd "$work"
apt-get download -qq -o APT::Sandbox::User=root libc6 libgcc-s1 libstdc++6 libssl3 ca-certificates
for package in *.deb; do
    dpkg-deb -x "$package" root
done
cat root/usr/share/ca-certificates/mozilla/*.crt >"$files/etc/ssl/certs/ca-certificates.crt"
rm -rf root/usr/share root/usr/sbin root/usr/lib/*/{gconv,perl-base} root/etc
cp -r root/. "$files/"
chmod -R a+rX "$files"
chmod 1777 "$files/tmp"

[ $# -eq 0 ] || buildah build --quiet --tag "$1" --file "$OLDPWD/infra/image/Containerfile" "$files"
