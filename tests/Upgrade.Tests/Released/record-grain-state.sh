#!/usr/bin/env bash
# Records NAME/grain-state.tsv.gz: grain state with each value that is public today, as the libraries of that release store it.
#   Released/record-grain-state.sh NAME
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
name=${1:?Name a release, such as 08-7ce1909a.}
root=$(cd ../../.. && pwd)
programs=$root/tests/Install.Tests/Programs
./build.sh "$name"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp "$programs/GrainState/Storage.cs" "$programs/GrainStateRecorder/Program.cs" "$work/"
git -C "$root" ls-tree -r --name-only "${name#*-}" tests/Client.Tests | grep -E '/(Samples|SampleKind)\.cs$' |
    while read -r file; do git -C "$root" show "${name#*-}:$file" >"$work/${file##*/}"; done

# The state names its own assembly, so the recorder has the name of the program that loads it. The oldest Orleans accepts the most types.
libraries=$(cd "$root/artifacts/released/$name" && find "$PWD" -regextype egrep \
    -regex '.*/Quicksilver\.Orleans\.(Common|Model|Contracts|Core|Client)\.dll' | paste -sd';')
cat >"$work/GrainState.csproj" <<END
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net11.0</TargetFramework>
    <Nullable>enable</Nullable>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>
    <Reference Include="$libraries" />
    <PackageReference Include="Microsoft.Orleans.Server" Version="[10.2.2]" />
    <PackageReference Include="Google.Protobuf" Version="[3.37.1]" />
    <PackageReference Include="Grpc.Net.Client" Version="[2.85.0]" />
    <FrameworkReference Include="Microsoft.AspNetCore.App" />
  </ItemGroup>
</Project>
END
dotnet build "$work" -o "$work/out" --nologo -v quiet -clp:ErrorsOnly
"$work/out/GrainState" "$root"/src/{Core,Client}/PublicAPI.*.txt | gzip -9n >"$work/recording"
mv "$work/recording" "$name/grain-state.tsv.gz"
