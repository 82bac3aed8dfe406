#!/usr/bin/env bash
# Measures the CPU time of 'qs get' as an installed tool, with this build and another one in turn, without and with TLS.
#   bench/start.sh CHECKOUT [--no-build]     a checkout of the other build, such as 'git worktree add' makes. ROUNDS: by default 5
set -euo pipefail
if [[ $# -lt 1 || ! -f "$1/Quicksilver.Orleans.sln" ]]; then
    sed -n '2,3s/^# //p' "${BASH_SOURCE[0]}" >&2
    exit 2
fi

other="$(cd "$1" && pwd)"
cd "$(dirname "${BASH_SOURCE[0]}")/.."
tools="$PWD/artifacts/start"
node="$PWD/artifacts/bin/Quicksilver.Silo/release/Quicksilver.Orleans.Silo"
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 LC_ALL=C

# install NAME CHECKOUT. A build that does not know Precompile packs IL.
install() {
    dotnet pack "$2/src/Cli" -c Release -o "$tools/$1-packages" -p:Precompile=true -p:ToolPlatforms="$platform" -v quiet -clp:ErrorsOnly >&2
    dotnet tool install Quicksilver.Orleans.Cli --tool-path "$tools/$1" --source "$tools/$1-packages" >/dev/null
}
if [[ ${2:-} != --no-build ]]; then
    platform=$(dotnet msbuild src/Cli -getProperty:NETCoreSdkPortableRuntimeIdentifier)
    rm -rf "$tools"
    dotnet build src/Silo -c Release -v quiet -clp:ErrorsOnly >&2
    install this "$PWD"
    install other "$other"
fi

unset SSL_CERT_FILE SSL_CERT_DIR "${!QUICKSILVER_@}"
env | grep -E '^DOTNET_(Tiered|TC_|ReadyToRun|EnableDiagnostics)' | sed 's/^/With /' || true
directory="$(mktemp -d /tmp/quicksilver-bench-XXXXXX)"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$directory"' EXIT
cd "$directory"
qs() { "$tools/this/qs" "$@" --timeout 60; }

# hub PORT [SETTING]: a hub of one node, whose HTTP port is PORT + 1.
hub() {
    "$node" --Quicksilver:{Role=hub,NodeId=hub-0,DataDirectory="$directory/$1",Hub:Members=hub-0=127.0.0.1:$(($1 + 3))} \
        --Quicksilver:Ports:{Gateway="$1",Http=$(($1 + 1)),Silo=$(($1 + 2))} "${@:2}" >"$1.log" 2>&1 &
}
for command in "init bench" "node hub-0 --region hub" "application admin"; do
    qs certificates $command --directory . >/dev/null
done
hub 21100
hub 21110 --Quicksilver:Security:Certificate="$directory/hub-0.pem"
declare -A ways=(
    [plain]="-g 127.0.0.1:21100"
    [certificate]="-g 127.0.0.1:21110 --certificate admin.pem"
    [credentials]="-g 127.0.0.1:21111 --credentials reader.key"
)
for way in plain certificate; do
    { qs keyspace create flags ${ways[$way]} && qs put flags checkout on ${ways[$way]}; } >/dev/null
done
qs access add reader --read flags ${ways[certificate]} --output reader.key >/dev/null

# seconds BUILD WAY: user and system time of one get.
seconds() {
    local TIMEFORMAT='%U %S'
    { time "$tools/$1/qs" get flags checkout ${ways[$2]} >value 2>&3; } 3>&2 2>time
    [[ $(<value) == on ]] && awk '{ print $1 + $2 }' time
}

# median FILE COLUMN
median() {
    cut -d' ' -f"$2" "$1" | sort -n |
        awk '{ v[NR] = $1 } END { printf "%.2f (%.2f to %.2f)", (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2, v[1], v[NR] }'
}

for way in plain credentials certificate; do
    # Reads the files, and lets the node compile its side.
    { seconds this $way && seconds other $way; } >/dev/null
    for round in $(seq "${ROUNDS:-5}"); do
        for build in this other other this; do
            seconds $build $way >>"$way.$round.$build"
        done
        paste "$way.$round".{this,other} | awk '{ this += $1; other += $2 } END { print this / NR, other / NR, this / other }' >>"$way"
    done
    echo "qs get, $way: $(median $way 1) s of CPU, other $(median $way 2) s, ratio $(median $way 3)"
done
