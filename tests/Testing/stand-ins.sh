#!/usr/bin/env bash
# Makes a local stand-in for a base image of the Dockerfile, so that tests pull no image. It keeps a stand-in that is up to date.
#   stand-ins.sh sdk NAME
#   stand-ins.sh runtime NAME [amd64|arm64]
# Paths, users, variables and commands follow the recipes in the repository dotnet/dotnet-docker: sdk/11.0/resolute and
# aspnet/11.0/resolute-chiseled. The system libraries are those of Debian 12 instead of Ubuntu, and the SDK is that of this machine.
set -euo pipefail
kind=$1 name=$2 arch=${3:-$(dpkg --print-architecture)}
self=$(realpath "${BASH_SOURCE[0]}")
cd "$(dirname "$self")/../.."
umask 022

inputs=$({ dotnet --version && cat "$self" Directory.Packages.props /etc/ssl/certs/ca-certificates.crt; } | sha256sum | cut -c -16)
[ "$(podman image inspect --format '{{.Labels.inputs}}' "$name" 2>/dev/null)" != "$inputs" ] || exit 0

work=$(mktemp -d)
container=$(buildah from scratch)
trap 'buildah rm "$container" >/dev/null; rm -rf "$work"' EXIT
root=$(buildah mount "$container")
installed=$(dirname "$(realpath "$(command -v dotnet)")")
configure() { buildah config "$@" "$container"; }

make_sdk() {
    local packages package
    mapfile -t packages < <(apt-get --simulate -o Dir::State::status=/dev/null -o Dir::Cache::pkgcache= --no-install-recommends \
        install bash coreutils dash grep sed libicu72 libssl3 libstdc++6 openssl | awk '$1 == "Inst" { print $2 }')
    (cd "$work" && apt-get download -qq -o APT::Sandbox::User=root "${packages[@]}")
    for package in "$work"/*.deb; do
        dpkg-deb -x "$package" "$root"
    done
    cp -a "$installed" "$root/usr/share/dotnet"
    # The build reaches NuGet in the same way as this machine.
    cp /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs/"
    configure --env "NUGET_CERT_REVOCATION_MODE=${NUGET_CERT_REVOCATION_MODE:-online}"
    configure --env DOTNET_GENERATE_ASPNET_CERTIFICATE=false --env DOTNET_NOLOGO=true --env NUGET_XMLDOC_MODE=skip --cmd /bin/bash
}

make_runtime() {
    infra/image/libraries.sh "$root" "$arch"
    infra/image/runtime.sh "linux-${arch/amd/x}" "$root/usr/share/dotnet"
    # NuGet has no package with this program, so the stand-in for another processor lacks it.
    [ "$arch" != "$(dpkg --print-architecture)" ] || cp "$installed/dotnet" "$root/usr/share/dotnet/"
    configure --env DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=true --user 1654 --entrypoint '["/usr/bin/dotnet"]' --cmd '["--info"]'
}

case $kind in
    sdk) make_sdk ;;
    runtime) make_runtime ;;
    *) echo "'$kind' is not sdk or runtime." >&2; exit 2 ;;
esac
mkdir -p "$root"/{root,usr/bin}
install -d -m 1777 "$root/tmp"
install -d -o 1654 -g 1654 "$root/home/app"
printf '%s\n' root:x:0:0:root:/root:/bin/bash app:x:1654:1654::/home/app:/bin/false >"$root/etc/passwd"
printf '%s\n' root:x:0: app:x:1654: >"$root/etc/group"
ln -s /usr/share/dotnet/dotnet "$root/usr/bin/dotnet"
configure --arch "$arch" --label "inputs=$inputs" --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    --env APP_UID=1654 --env ASPNETCORE_HTTP_PORTS=8080 --env DOTNET_RUNNING_IN_CONTAINER=true
buildah commit --quiet --format docker "$container" "$name" >/dev/null
