#!/usr/bin/env bash
# Builds and checks all that a release publishes, into one folder. It publishes nothing. See docs/internals/releasing.md.
set -euo pipefail

usage() {
    cat >&2 <<'END'
usage: infra/release/build.sh TAG --image REPOSITORY [OPTIONS]    a release, such as v1.2.3
       infra/release/build.sh --trial [OPTIONS]                   the files as they are, without the checks of check.sh

  --image REPOSITORY    where the image will be published: the default of the chart and of the Compose file
  --platforms LIST      fewer platforms than those of src/Precompiled.props, such as linux-x64,win-x64
  --output DIRECTORY    a new or empty folder; by default artifacts/release, which is replaced
END
    exit 2
}

fail() {
    echo "$*" >&2
    exit 1
}

step() {
    printf '[%d:%02d] %s\n' $((SECONDS / 60)) $((SECONDS % 60)) "$*"
}

tag='' image='' selected='' out=''
while [ $# -gt 0 ]; do
    case $1 in
        --image | --platforms | --output) [ -n "${2:-}" ] || usage ;;&
        --image) image=$2; shift ;;
        --platforms) selected=$2; shift ;;
        --output) out=$(realpath -m "$2"); shift ;;
        --trial | [!-]*) [ -z "$tag" ] || usage; tag=$1 ;;
        *) usage ;;
    esac
    shift
done
[ "$tag" != --trial ] || image=${image:-localhost/quicksilver}
[[ -n $tag && -n $image ]] || usage
[[ $image =~ ^[a-z0-9.-]+(:[0-9]+)?(/[a-z0-9._-]+)+$ ]] || fail "--image is '$image'. Write HOST/PATH, in lower case and without a tag."

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
version=$(sed -n 's|.*<VersionPrefix>\(.*\)</.*|\1|p' Directory.Build.props)
known=$(sed -n 's|.*<ToolPlatforms [^>]*>\(.*\)</.*|\1|p' src/Precompiled.props | tr ';' ,)
mapfile -t platforms < <(tr , '\n' <<<"${selected:-$known}" | sort -u)
for platform in "${platforms[@]}"; do
    [[ ",$known," == *",$platform,"* ]] || fail "'$platform' is not a platform. Choose from $known."
done
[[ ! -e $out || -z $(ls -A "$out") ]] || fail "$out is not empty. Remove it, or name another folder with --output."
[ "$tag" = --trial ] || infra/release/check.sh "$tag"
for program in buildah file jq unzip zip; do
    command -v "$program" >/dev/null || fail "$program is missing. Run 'apt-get install $program'."
done

if [ -z "$out" ]; then
    out=$PWD/artifacts/release
    rm -rf "$out"
fi
mkdir -p "$out"
work=$(mktemp -d)
# Names in buildah's storage, for this run only.
scratch=localhost/quicksilver-release-$$
images=()
clean_up() {
    rm -rf "$work"
    buildah manifest rm "$scratch:list" >/dev/null 2>&1 || true
    buildah rmi "$scratch:amd64" "$scratch:arm64" >/dev/null 2>&1 || true
}
trap clean_up EXIT

# In the environment, so that the image is built with the same properties and nothing is compiled again. The tests run the analyzers.
export ContinuousIntegrationBuild=true RunAnalyzers=false DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1 MSBUILDDISABLENODEREUSE=1

install_tools() {
    local pins=(kubernetes-helm==4.2.0 syft==1.44.0) folder=$PWD/artifacts/release-tools
    export PATH="$folder/bin:$PATH"
    [ "$(cat "$folder/pins" 2>/dev/null)" != "${pins[*]}" ] || return 0
    command -v micromamba >/dev/null || fail "micromamba is missing. Install it: it gets ${pins[*]} from conda-forge."
    step "Installing ${pins[*]}"
    rm -rf "$folder"
    micromamba create -q -y -p "$folder" --override-channels -c conda-forge "${pins[@]}"
    echo "${pins[*]}" >"$folder/pins"
}

# check_programs PLATFORM DIRECTORY PROGRAM...: the programs exist, and they and all native libraries are for the platform.
check_programs() {
    local platform=$1 folder=$2 expected wrong program
    case $platform in
        linux*-x64) expected='ELF 64-bit.* x86-64' ;;
        linux*-arm64) expected='ELF 64-bit.* ARM aarch64' ;;
        osx-x64) expected='Mach-O.*x86_64' ;;
        osx-arm64) expected='Mach-O.*arm64' ;;
        win-x64) expected='PE32\+.* x86-64' ;;
        *) fail "Add the file type of $platform to check_programs in infra/release/build.sh." ;;
    esac
    for program in "${@:3}"; do
        [[ $(file -b "$folder/$program") =~ $expected ]] || fail "$folder/$program is missing, or is not a program for $platform."
    done
    find "$folder" -type f -exec file -N {} + >"$work/types"
    wrong=$(grep -E ': (ELF|Mach-O)' "$work/types" | grep -vE "$expected" || true)
    [ -z "$wrong" ] || fail "These files are not for $platform:"$'\n'"$wrong"
}

# list_contents NAME SOURCE COMPONENT...: writes the bill of materials, which must have the runtime, NuGet packages and these components.
list_contents() {
    local bill=$out/$1.cdx.json component
    SYFT_CHECK_FOR_APP_UPDATE=false SYFT_FILE_METADATA_SELECTION=none syft scan "$2" --quiet --source-name "$1" \
        --source-version "$version" --override-default-catalogers dotnet-deps-binary-cataloger,dpkg-db-cataloger \
        --output "cyclonedx-json=$bill"
    jq -r '.components[] | "\(.name)@\(.version)"' "$bill" >"$work/components"
    for component in "Microsoft\.NETCore\.App.*@$runtime" "Microsoft\.Orleans\.Serialization@" "${@:3}"; do
        grep -qE "^(runtimepack\.)?$component" "$work/components" || fail "$bill does not list $component."
    done
}

# unpack_tool Cli|Node PLATFORM DIRECTORY: archives and images have the files of the tool's package, which are compiled already.
unpack_tool() {
    unzip -q "$out/packages/Quicksilver.Orleans.$1.$2.$version.nupkg" 'tools/*' -d "$work/package"
    mv "$work"/package/tools/*/"$2" "$3"
    rm -r "$work/package" "$3/DotnetToolSettings.xml"
    chmod -R u=rwX,go=rX "$3"
    find "$3" -type f -exec chmod 644 {} +
    find "$3" -type f \( -name qs -o -name Quicksilver.Orleans.Silo -o -name createdump \) -exec chmod 755 {} +
}

# check_archive NAME PLATFORM PROGRAM...
check_archive() {
    infra/notices/check.sh "$work/$1"
    check_programs "$2" "$work/$1" "${@:3}"
    list_contents "$1" "dir:$work/$1"
}

# archive NAME PLATFORM PROGRAM
archive() {
    local name=$1 platform=$2
    check_archive "$@"
    if [[ $platform == win-* ]]; then
        (cd "$work" && zip -qr "$out/$name.zip" "$name")
    else
        tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner -czf "$out/$name.tar.gz" "$name"
    fi
    rm -r "${work:?}/$name"
}

build_archives() {
    local platform=$1 node=quicksilver-node-$version-$1 qs=qs-$version-$1 suffix=''
    [[ $platform != win-* ]] || suffix=.exe
    step "Archive of the node for $platform"
    unpack_tool Node "$platform" "$work/$node"
    infra/image/runtime.sh "$platform" "$work/$node/dotnet"
    runtime=$(ls "$work/$node/dotnet/host/fxr")
    # The name that the tool has, beside the one that the systemd unit starts.
    cp "$work/$node/Quicksilver.Orleans.Silo$suffix" "$work/$node/quicksilver$suffix"
    [[ $platform != linux-* ]] || cp --parents -r infra/systemd "$work/$node/"
    archive "$node" "$platform" "quicksilver$suffix"

    step "Archive of qs for $platform"
    unpack_tool Cli "$platform" "$work/$qs"
    archive "$qs" "$platform" "qs$suffix"
}

# The archive of the deployment guide, by the guide's command.
build_machine_archive() {
    local name=quicksilver-$version-$1
    step "Archive with both programs for $1"
    dotnet run --project infra/archive -- "$1" >"$work/log" || fail "$(cat "$work/log")"
    cp "artifacts/archive/$name.tar.gz" "$out/"
    tar -C "$work" -xzf "$out/$name.tar.gz"
    check_archive "$name" "$1" quicksilver cli/qs
    rm -r "${work:?}/$name"
}

# build_image PLATFORM ARCHITECTURE
build_image() {
    local name=quicksilver-image-$version-$1
    step "Image for $1"
    unpack_tool Node "$1" "$work/node"
    infra/image/build.sh --arch "$2" --node "$work/node" "$scratch:$2" >"$work/log" || fail "$(cat "$work/log")"
    rm -r "$work/node"
    check_programs "$1" artifacts/image node/Quicksilver.Orleans.Silo qs/qs qs/quicksilver-operator
    infra/notices/check.sh artifacts/image
    list_contents "$name" dir:artifacts/image libc6@ libssl3@ ca-certificates@
    buildah push --quiet "$scratch:$2" "oci-archive:$out/$name.oci.tar:$image:$version"
    images+=("$out/$name.oci.tar")
}

build_manifest_list() {
    local file
    step "Manifest list"
    buildah manifest create "$scratch:list" >/dev/null
    for file in "${images[@]}"; do
        buildah manifest add "$scratch:list" "oci-archive:$file" >/dev/null
    done
    buildah manifest push --quiet --all "$scratch:list" "oci-archive:$out/quicksilver-image-$version.oci.tar:$image:$version"
}

build_chart() {
    step "Chart and Compose file"
    cp -rL infra/chart "$work/chart"
    cp LICENSE "$work/chart/"
    sed -i "/^image:/,/^[a-z]/ { /^  # Required/d; s|^  repository:.*|  repository: $image|; }" "$work/chart/values.yaml"
    helm lint --quiet --strict "$work/chart"
    helm package "$work/chart" --version "$version" --app-version "$version" --destination "$out" >/dev/null
    helm template release "$out/quicksilver-$version.tgz" >"$work/rendered"
    grep -qF "$image:$version" "$work/rendered" || fail "The packed chart does not use $image:$version. Check 'image' in its values.yaml."
    # The published file has no sources to build, so it pulls the image.
    sed -E "/^ +(build|pull_policy):/d; s|^  image: .*|  image: \${QUICKSILVER_IMAGE:-$image:$version}|" compose.yaml >"$out/compose.yaml"
    grep -qF "$image:$version" "$out/compose.yaml" || fail "The Compose file does not use $image:$version. Check 'image' in compose.yaml."
}

# The packages of the tools for a platform are checked as archives.
check_package_notices() {
    local tool dashboard=$out/packages/Quicksilver.Orleans.Dashboard.$version.nupkg
    for tool in Cli Node; do
        unpack_tool "$tool" any "$work/$tool.any"
        infra/notices/check.sh "$work/$tool.any"
        rm -r "${work:?}/$tool.any"
    done
    unzip -p "$dashboard" THIRD-PARTY-NOTICES.txt | cmp -s - src/Dashboard/THIRD-PARTY-NOTICES.txt ||
        fail "$dashboard lacks src/Dashboard/THIRD-PARTY-NOTICES.txt."
}

install_tools
build_chart

step "Packages, and tools for ${platforms[*]} (some minutes for each platform)"
# The SDK packs whatever an earlier run has left in these folders.
rm -rf artifacts/publish/Quicksilver.{Cli,Silo}
ToolPlatforms=$(IFS=';' && echo "${platforms[*]}") dotnet pack Quicksilver.Orleans.sln -c Release -o "$out/packages" -p:Precompile=true \
    -p:WarnOnPackingNonPackableProject=false -v minimal -tl:off |
    sed -nuE "s|.*Successfully created package '.*/(.*\.nupkg)'.*|    \1|p; /: (error|warning)/p"
check_package_notices

for platform in "${platforms[@]}"; do
    build_archives "$platform"
    case $platform in
        linux-x64) build_image "$platform" amd64 ;;&
        linux-arm64) build_image "$platform" arm64 ;;&
        linux-x64 | linux-arm64) build_machine_archive "$platform" ;;
    esac
done
[ ${#images[@]} -eq 0 ] || build_manifest_list

step "Release notes and checksums"
awk -v heading="## [$version]" '/^## / { inside = index($0, heading) == 1; next } inside' CHANGELOG.md >"$out/NOTES.md"
# Last, so that a folder with this file is complete.
(cd "$out" && find . -type f -printf '%P\n' | LC_ALL=C sort | xargs -d '\n' sha256sum) >"$work/sums"
mv "$work/sums" "$out/SHA256SUMS"
step "Done: $(wc -l <"$out/SHA256SUMS") files, $(du -sh "$out" | cut -f 1), in $out"
