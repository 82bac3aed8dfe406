#!/usr/bin/env bash
# Checks that this clone can be released, and names the fix for each problem. build.sh runs it first.
#   infra/release/check.sh TAG             everything
#   infra/release/check.sh --runtime       only that the pinned patch of .NET is the newest
#   infra/release/check.sh --advisories    only that no NuGet package has an advisory
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
[ $# -eq 1 ] || { echo "usage: infra/release/check.sh TAG|--runtime|--advisories" >&2; exit 2; }

failed=0
reject() {
    echo "Cannot release: $*" >&2
    failed=1
}

check_sources() {
    local tag=$1 version field value changes tagged
    version=$(sed -n 's|.*<VersionPrefix>\(.*\)</.*|\1|p' Directory.Build.props)
    [ "$tag" = "v$version" ] ||
        reject "the tag is $tag, but VersionPrefix in Directory.Build.props is $version. Use the tag v$version, or change VersionPrefix."
    for field in version appVersion; do
        value=$(awk -v key="$field:" 'index($0, key) == 1 { gsub(/["\047]/, "", $2); print $2 }' infra/chart/Chart.yaml)
        [ "$value" = "$version" ] || reject "$field in infra/chart/Chart.yaml is '$value'. Set it to $version, as VersionPrefix."
    done
    grep -qxE "## \[${version//./\\.}\] - [0-9]{4}-[0-9]{2}-[0-9]{2}" CHANGELOG.md ||
        reject "CHANGELOG.md has no dated section for $version. Give it the heading '## [$version] - $(date -u +%F)'."
    changes=$(git status --porcelain)
    [ -z "$changes" ] || reject "these files are not committed. Commit or remove them:"$'\n'"$changes"
    if tagged=$(git rev-parse --quiet --verify "refs/tags/$tag^{commit}") && [ "$tagged" != "$(git rev-parse HEAD)" ]; then
        reject "the tag $tag is on another commit. Run 'git switch --detach $tag', or raise the version."
    fi
}

# NuGet resolves no floating version of a runtime package, so this asks for a library that is released with each patch.
check_runtime() {
    local folder=artifacts/runtime-check library=Microsoft.Extensions.Primitives pinned newest log
    pinned=$(sed -n 's|.*<ShippedRuntimeVersion>\(.*\)</.*|\1|p' Directory.Packages.props)
    rm -rf "$folder"
    mkdir -p "$folder"
    cat >"$folder/newest.csproj" <<END
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><TargetFramework>net${pinned%.*}</TargetFramework><NuGetAudit>false</NuGetAudit></PropertyGroup>
  <ItemGroup><PackageReference Include="$library" Version="${pinned%.*}.*" /></ItemGroup>
</Project>
END
    if ! log=$(dotnet restore "$folder" --no-http-cache --packages "$folder/packages" \
        -p:ImportDirectoryBuildProps=false -p:ImportDirectoryBuildTargets=false -p:ImportDirectoryPackagesProps=false 2>&1); then
        reject "the newest patch of .NET is unknown. Check the sources of NuGet:"$'\n'"$log"
        return
    fi
    newest=$(ls "$folder/packages/${library,,}")
    [ "$newest" = "$pinned" ] ||
        reject "the newest patch of .NET is $newest, not $pinned. Set ShippedRuntimeVersion in Directory.Packages.props to $newest."
}

# Other builds only warn. Without --force NuGet would repeat what it found at the last restore.
check_advisories() {
    local log
    log=$(dotnet restore Quicksilver.Orleans.sln --force -v quiet -p:FailOnAdvisories=true \
        -p:NuGetAudit=true -p:NuGetAuditMode=all -p:NuGetAuditLevel=low 2>&1) ||
        reject "the audit of the packages failed. For an advisory, raise Version or Oldest in Directory.Packages.props:"$'\n'"$log"
}

case $1 in
    --runtime) check_runtime ;;
    --advisories) check_advisories ;;
    *)
        check_sources "$1"
        [ "$failed" -ne 0 ] || check_runtime
        [ "$failed" -ne 0 ] || check_advisories
        ;;
esac
exit "$failed"
