#!/usr/bin/env bash
# Lays out the ASP.NET Core runtime of any platform as an installation of .NET, from its packages on NuGet.
#   infra/image/runtime.sh PLATFORM DIRECTORY
set -euo pipefail
platform=$1
target=$(realpath -m "$2")
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# The pinned patch, or that of this machine if it is newer.
pinned=$(sed -n 's|.*<ShippedRuntimeVersion>\(.*\)</.*|\1|p' Directory.Packages.props)
installed=$(dotnet --list-runtimes | awk -v series="${pinned%.*}." 'index($2, series) == 1 && $2 !~ /-/ { print $2 }')
version=$(printf '%s\n' "$pinned" "$installed" | sort -V | tail -n 1)

for framework in Microsoft.NETCore.App Microsoft.AspNetCore.App; do
    id=$framework.Runtime.$platform
    log=$(dotnet package download "$id@$version" --output artifacts/runtimes 2>&1) || { echo "$log" >&2; exit 1; }
    package=artifacts/runtimes/${id,,}/$version
    shared=$target/shared/$framework/$version
    mkdir -p "$shared"
    find "$package/runtimes/$platform" -type f ! -name '*.xml' ! -name '*.pdb' -exec cp -t "$shared" {} +
    find "$package" -maxdepth 1 -type f \( -iname 'LICENSE*' -o -iname 'THIRD-PARTY*' \) -exec cp -t "$shared" {} +
done
mkdir -p "$target/host/fxr/$version"
mv "$target/shared/Microsoft.NETCore.App/$version"/*hostfxr.* "$target/host/fxr/$version/"
find "$target" -type f -exec chmod 644 {} +
find "$target" -name createdump -exec chmod 755 {} +
