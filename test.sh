#!/usr/bin/env bash
# Builds everything in Release and runs the tests. Installs what the tests need where it can.
#   ./test.sh               the fast tests
#   ./test.sh --soak [N]    the long ones, each with N rounds or its own default
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

usage() {
    echo "usage: ./test.sh [--soak [N]]" >&2
    exit 2
}

explicit=off
# What the tests run against, as Debian packages.
packages=(publicsuffix strace curl nginx chromium-headless-shell protobuf-compiler protobuf-compiler-grpc python3-grpcio)
if [ "${1:-}" = --soak ]; then
    explicit=only
    packages+=(nftables iproute2 libfaketime redis-server postgresql buildah podman runc wine wine64)
    [[ "${2:-1}" =~ ^[1-9][0-9]*$ ]] || usage
    [ $# -le 2 ] || usage
    export QS_SOAK="${2:-1}"
elif [ $# -gt 0 ]; then
    usage
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Of the package prometheus only the program that tests alert rules: an installation would start the server.
install_promtool() {
    (cd "$work" && apt-get download -qq -o APT::Sandbox::User=root prometheus && dpkg-deb --fsys-tarfile prometheus_*.deb >prometheus.tar) &&
        tar -x -f "$work/prometheus.tar" -C /usr/local/bin --strip-components=3 ./usr/bin/promtool
}

install_packages() {
    local missing=() promtool=() all package
    for package in "${packages[@]}"; do
        dpkg-query -W -f='${Status}' "$package" 2>/dev/null | grep -q 'install ok installed' || missing+=("$package")
    done
    command -v promtool >/dev/null || promtool=(prometheus)
    all=("${missing[@]}" "${promtool[@]}")
    [ ${#all[@]} -eq 0 ] && return
    if [ "$(id -u)" -ne 0 ] || ! command -v apt-get >/dev/null; then
        echo "The tests need the Debian packages ${all[*]}: apt-get install ${all[*]}" >&2
        return 1
    fi

    echo "Installing ${all[*]} ..."
    (apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "${missing[@]}" && { [ ${#promtool[@]} -eq 0 ] || install_promtool; }) >"$work/apt" 2>&1 && return
    tail -n 5 "$work/apt" >&2
    echo "Could not install ${all[*]}." >&2
    return 1
}

# The build does not need the packages, so both go on at the same time.
install_packages &
installing=$!
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1

# The compiler and the processes of tests live for seconds: profiles for a better second compilation would cost them a quarter of the time and
# give nothing, as would compiling again what was called 30 times: 0x400 calls it is.
export DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=400 DOTNET_EnableDiagnostics=0
echo "Building ..."
start=$SECONDS
dotnet build Quicksilver.Orleans.sln -c Release --nologo -v quiet -clp:ErrorsOnly || {
    echo "0 passed, 1 failed, 0 skipped"
    exit 1
}
wait "$installing" || exit 1
echo "Built in $((SECONDS - start)) s."

# Runs one project and leaves "passed failed skipped" in a file of its name.
run_project() {
    local name=$1 explicit=$2 work=$3 runner start=$SECONDS limit="" threads="" output code line
    runner="artifacts/bin/$name/release/$name"
    [ -x "$runner" ] || { echo "$name was not built: add it to the solution." >&2; echo "0 1 0" >"$work/$name"; return; }

    # Tests with several processes each: more than two at a time would measure the machine.
    [ "$name" = Cluster.Tests ] && threads="-maxThreads 2"
    # Their processes end before a second compilation would pay.
    [[ "$explicit $name" =~ ^off\ (Cluster|Upgrade)\.Tests$ ]] && export DOTNET_TC_CallCounting=0
    # These wait for networks and timers most of the time.
    [ "$name" = Grains.Tests ] && threads="-maxThreads 4"
    # Far above what any takes: one that hangs must not hang everything in silence. At an interrupt it ends its nodes, which would go on without it.
    [ "$explicit" = off ] && limit="timeout --foreground -s INT -k 60 2400 env --default-signal=INT"
    output=$($limit "$runner" -noColor -explicit "$explicit" $threads 2>&1)
    code=$?
    line=$(grep -oE "Total: [0-9]+, Errors: [0-9]+, Failed: [0-9]+, Skipped: [0-9]+, Not Run: [0-9]+" <<<"$output" | tail -n 1)
    if [ -z "$line" ]; then
        printf '%s\n%s ended with code %d and no result.\n' "$output" "$name" "$code"
        echo "0 1 0" >"$work/$name"
        return
    fi

    local total errors bad skip notrun
    read -r total errors bad skip notrun <<<"$(grep -oE '[0-9]+' <<<"$line" | tr '\n' ' ')"
    [ "$code" -ne 0 ] && [ $((bad + errors)) -eq 0 ] && errors=1
    if [ $((bad + errors)) -gt 0 ]; then
        echo "$output"
        sed -nE "s/^ *([A-Za-z0-9_.]+)(\\(.*\\))? \\[FAIL\\].*/To run it again: ${runner//\//\\/} -explicit on -method '\\1'/p" <<<"$output" | sort -u
    fi
    echo "$((total - bad - skip - notrun)) $((bad + errors)) $skip" >"$work/$name"
    printf '%-22s %4d run, %d failed, %d skipped, %d s\n' "$name" $((total - notrun)) $((bad + errors)) "$skip" $((SECONDS - start))
}
export -f run_project

# Two projects at a time keep two cores busy, the longest first. Long tests measure, and have the machine for themselves.
lanes=2
[ "$explicit" = only ] && lanes=1
projects=(Grains.Tests Cluster.Tests Sequencing.Tests Install.Tests Storage.Tests Replication.Tests Upgrade.Tests)
for project in tests/*.Tests tests/Simulation; do
    name=$(basename "$project")
    [[ " ${projects[*]} " == *" $name "* ]] || projects+=("$name")
done
printf '%s\n' "${projects[@]}" | xargs -P "$lanes" -I{} bash -c 'run_project "$@"' _ {} "$explicit" "$work"

passed=0 failed=0 skipped=0
for name in "${projects[@]}"; do
    # Without a result the run of this project was ended from outside.
    read -r good bad skip <"$work/$name" || { good=0 bad=1 skip=0; }
    passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + skip))
done
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
