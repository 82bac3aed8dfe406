#!/usr/bin/env bash
# Copies each folder artifacts/bin/PROJECT/release to artifacts/bin/PROJECT/precompiled, with the assemblies of the node and of qs compiled
# by ReadyToRun, as users get them. The integration tests start these programs hundreds of times, and each start would compile them again.
# A test finds the programs in the folders that have the name of its own folder.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
bin=$PWD/artifacts/bin
work=$PWD/artifacts/precompile
# The other assemblies are large, or few processes load them.
pattern='^(qs|Quicksilver\.Orleans\..*|Orleans\.(Core|Runtime|Serialization).*|DotNext.*|System\.(CommandLine|IO\.Hashing)'
pattern+='|Microsoft\.Extensions\.(Configuration|DependencyInjection|Hosting|Logging|Options|Primitives).*)\.dll$'

rm -rf "$work" "$bin"/*/precompiled*
mkdir -p "$work/in"
ln -f "$bin"/Quicksilver.Cli/release/*.dll "$work/in"
ln -f "$bin"/Quicksilver.Silo/release/*.dll "$work/in"

# The SDK downloads the compiler that belongs to it.
cat >"$work/compiler.csproj" <<'END'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <TargetFramework>net11.0</TargetFramework>
    <Compiler>microsoft.netcore.app.crossgen2.$(NETCoreSdkPortableRuntimeIdentifier)</Compiler>
  </PropertyGroup>
  <ItemGroup>
    <PackageDownload Include="$(Compiler)" Version="[$(BundledNETCoreAppPackageVersion)]" />
  </ItemGroup>
  <Target Name="Locate">
    <PropertyGroup>
      <Shared>$(NetCoreRoot)shared/Microsoft.FRAMEWORK.App/$(BundledNETCoreAppPackageVersion)</Shared>
      <Paths>$([MSBuild]::NormalizePath($(NuGetPackageRoot), $(Compiler), $(BundledNETCoreAppPackageVersion)))|$(Shared)</Paths>
    </PropertyGroup>
  </Target>
</Project>
END
paths=$(dotnet msbuild "$work/compiler.csproj" -restore -target:Locate -getProperty:Paths \
    -p:ImportDirectoryBuildProps=false -p:ImportDirectoryBuildTargets=false -p:ImportDirectoryPackagesProps=false)
IFS='|' read -r compiler shared <<<"$paths"

cd "$work/in"
assemblies=()
for name in *.dll; do
    [[ ! $name =~ $pattern ]] || assemblies+=("$name")
done
"$compiler/tools/crossgen2" "${assemblies[@]}" --single-file-compilation --out-near-input -O \
    -r "$work/in/*.dll" -r "${shared/FRAMEWORK/NETCore}/*.dll" -r "${shared/FRAMEWORK/AspNetCore}/*.dll" >"$work/log"

for folder in "$bin"/*/release*; do
    copy=${folder%/*}/precompiled${folder##*/release}
    cp -al "$folder" "$copy"
    [[ $folder =~ (Tests|Silo|Cli|SteadyWriter)/release$ ]] || continue
    for name in "${assemblies[@]}"; do
        # A project may use another version of a package.
        ! cmp -s "$name" "$copy/$name" || ln -f "${name%.dll}.ni.dll" "$copy/$name"
    done
done
