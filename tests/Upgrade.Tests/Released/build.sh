#!/usr/bin/env bash
# Builds a release from its commit into artifacts/released/NAME, unless it is there. See README.md.
#   Released/build.sh                   the newest release, which is all that the tests need
#   Released/build.sh NAME              such as 08-7ce1909a
#   Released/build.sh NAME.programs     only the node and qs, to record data with an older release
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
here=$PWD
root=$(cd ../../.. && pwd)
cache=$root/artifacts/released
packages=${NUGET_PACKAGES:-$HOME/.nuget/packages}
recipe=$(cat build.sh ../Application.cs ListReader.cs | sha256sum)

# Outside of the repository, whose settings must not reach the build.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The programs run with the packages in NuGet's folder, which may have been cleared since.
is_built() {
    local package
    [ "$(cat "$cache/$1/recipe" 2>/dev/null)" = "$recipe" ] || return 1
    while read -r package; do
        [ -d "$packages/${package,,}" ] || return 1
    done <"$cache/$1/packages.txt"
}

# add_program NAME SOURCE LIBRARY MAIN
add_program() {
    mkdir "$1"
    cp "$here/$2" "$1/"
    echo "using Quicksilver.Upgrade.Tests; $4" >"$1/Main.cs"
    cat >"$1/$1.csproj" <<END
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><OutputType>Exe</OutputType></PropertyGroup>
  <ItemGroup><ProjectReference Include="../src/$3/Quicksilver.$3.csproj" /></ItemGroup>
</Project>
END
}

build() {
    local release=${1%.programs} output=$cache/$1 program
    local commit=${release#*-}
    if ! git -C "$root" cat-file -e "$commit^{commit}" 2>/dev/null; then
        echo "The release $1 needs git, and a clone with the commit $commit (git fetch --unshallow)." >&2
        exit 1
    fi

    echo "Building the release $1 ..."
    mkdir "$work/$1"
    cd "$work/$1"
    git -C "$root" archive "$commit" | tar -x
    cp "$root/global.json" .

    # The tests load these libraries only on the newest runtime.
    sed -i 's|<TargetFrameworks>net8.0;|<TargetFrameworks>|' src/*/*.csproj

    local projects=(src/Cli src/Silo)
    local programs=(Quicksilver.Cli/release/qs Quicksilver.Silo/release/Quicksilver.Orleans.Silo)
    if [ "$1" = "$release" ]; then
        # A test loads the application into its own process, which has no replica library. So the reader is another program.
        add_program application ../Application.cs Client 'Console.Write(await Application.RunAsync(args[0], args[1], default));'
        add_program reader ListReader.cs Replica 'await ListReader.RunAsync(args[0], args[1], args.ElementAtOrDefault(2));'
        projects+=(src/FeatureManagement src/TestServer src/Aspire application reader)
        programs+=(application/release/application reader/release/reader)
    fi

    shopt -s nullglob
    {
        echo '<Solution>'
        find "${projects[@]}" -maxdepth 1 -name '*.csproj' -printf '<Project Path="%p" />\n'
        echo '</Solution>'
    } >released.slnx
    dotnet build released.slnx -c Release --nologo -v quiet -clp:ErrorsOnly -p:RunAnalyzers=false -p:TreatWarningsAsErrors=false \
        -p:Features=run-nullable-analysis=never -p:RollForward=Major \
        -p:DebugType=none -p:GenerateDocumentationFile=false -p:CreateHardLinksForCopyLocalIfPossible=true \
        -p:NuGetAudit=false -p:ShouldUnsetParentConfigurationAndPlatform=false >build.log 9>&- || { cat build.log >&2; exit 1; }

    rm -rf "$output"
    mkdir "$output"
    cd artifacts/bin
    for program in "${programs[@]}"; do
        cp "$program".{dll,deps.json,runtimeconfig.json} "$output/"
    done
    for program in Quicksilver.{FeatureManagement/release_net10.0,{Cli,TestServer,Aspire,Silo}/release}/Quicksilver.Orleans.*.dll; do
        cp "$program" "$output/"
    done
    grep -h -B 1 '"type": "package"' "$output"/*.deps.json | grep -oE '[A-Za-z][^"/ ]*/[0-9][^"]*' | sort -u >"$output/packages.txt"
    echo "$recipe" >"$output/recipe"
}

releases=([0-9]*)
name=${1:-${releases[-1]}}
mkdir -p "$cache"

# Several tests may ask for a release at once. The servers that a build leaves running must not inherit the lock.
exec 9>"$cache/lock"
flock 9
is_built "$name" || build "$name"
