#!/usr/bin/env bash
# Builds everything in Release and runs the tests. As root on Debian, it installs what they need. Otherwise it skips the tests
# that lack something, and lists them. With CI=true it installs through sudo if necessary, and a skipped test is a failure.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

# The lines of the table of areas, without its comments.
area_lines() { grep '^[a-z]' tests/areas.txt; }
slow_lines() { grep '^[A-Z]' tests/slow.txt; }

areas=($(area_lines | awk '!seen[$1]++ { print $1 }'))
projects=($(cd tests && echo *.Tests Simulation))
# These install nothing and start no cluster.
unit_projects=(Replica.Tests Replication.Tests Storage.Tests Client.Tests Simulation Model.Tests Testing.Tests)

help() {
    cat <<END
usage: ./test.sh                                  all fast tests
       ./test.sh --unit                           those that need no other program and no cluster
       ./test.sh --slow                           the tests of tests/slow.txt, for which the fast tests have no time
       ./test.sh PROJECT [CLASS]                  the fast and slow tests of one project or class, such as: Storage ViewTests
       ./test.sh --soak [AREA] [N|full]           the long tests, with one round each, with N, or in their full size
       ./test.sh --soak PROJECT [CLASS] [N|full]

CLASS can also be the start of CLASS.METHOD. Results, and the logs of nodes after a failure, are in artifacts/test-results.

$(fold -s -w 120 <<<"Projects: ${projects[*]%.Tests}")
$(fold -s -w 120 <<<"Areas: ${areas[*]}")
END
}

usage() {
    { echo "$1"; echo; help; } >&2
    exit 2
}

explicit=off area='' class='' scope=all
# What the tests run against, as Debian packages.
packages=(publicsuffix strace curl nginx chromium-headless-shell fonts-liberation
    protobuf-compiler protobuf-compiler-grpc libprotobuf-dev python3-grpcio python3-protobuf)
if [ "${1:-}" = --soak ]; then
    explicit=only
    packages+=(nftables iproute2 libfaketime redis-server postgresql buildah podman runc file jq unzip zip wine wine64)
    shift
    export QS_SOAK=1
    if [[ ${!#} =~ ^([1-9][0-9]*|full)$ ]]; then
        if [ "${!#}" = full ]; then unset QS_SOAK; else QS_SOAK=${!#}; fi
        set -- "${@:1:$#-1}"
    fi
fi

if [[ ${1:-} =~ ^(-h|--help)$ ]]; then
    help
    exit
elif [ "$explicit $*" = "off --unit" ]; then
    scope=unit projects=("${unit_projects[@]}")
elif [ "$explicit $*" = "off --slow" ]; then
    scope=slow projects=($(slow_lines | awk '!seen[$1]++ { print $1 }'))
elif [[ $explicit == only && $# -eq 1 && " ${areas[*]} " == *" $1 "* ]]; then
    scope=some area=$1 projects=($(area_lines | awk -v area="$1" '$1 == area && !seen[$2]++ { print $2 }'))
elif [ "$explicit $*" = "off " ]; then
    scope=fast projects=($(printf '%s\n' "${projects[@]}" | grep -vxFf <(slow_lines | awk 'NF == 1')))
elif [ $# -gt 0 ]; then
    [ $# -le 2 ] || usage "There are too many arguments."
    name=$(basename -- "$1" .Tests)
    name=$(printf '%s\n' "${projects[@]}" | grep -ixF -e "$name" -e "$name.Tests") || usage "'$1' is not a project, or an area after --soak."
    scope=some projects=("$name") class=${2:-}
    [[ $explicit == only || " ${unit_projects[*]} " != *" $name "* ]] || scope=unit
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

is_ci() { [ "${CI:-}" = true ]; }

as_root() {
    if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo -n "$@"; fi
}

# Of the package prometheus only the program that tests alert rules: an installation would start the server.
install_promtool() {
    (cd "$work" && apt-get download -qq -o APT::Sandbox::User=root prometheus && dpkg-deb --fsys-tarfile prometheus_*.deb >prometheus.tar) &&
        as_root tar -x -f "$work/prometheus.tar" -C /usr/local/bin --strip-components=3 ./usr/bin/promtool
}

# One by one if they cannot be installed together: a relative of Debian has only some of them.
install_debian() {
    local install=(as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq) code=0 package
    # With what Chromium recommends, there would be three times as many packages.
    [ "$explicit" = off ] && install+=(--no-install-recommends)
    as_root apt-get update -qq || return
    command -v promtool >/dev/null || install_promtool || code=1
    "${install[@]}" "$@" && return $code
    for package in "$@"; do
        "${install[@]}" "$package" || code=1
    done
    return $code
}

install_packages() {
    command -v apt-get >/dev/null && { [ "$(id -u)" -eq 0 ] || is_ci; } || return 0
    local missing=() promtool=() all package
    for package in "${packages[@]}"; do
        dpkg-query -W -f='${Status}' "$package" 2>/dev/null | grep -q 'install ok installed' || missing+=("$package")
    done
    if is_ci; then
        # Most machines have these programs, also from other sources.
        type -P git >/dev/null || missing+=(git)
        type -P kill >/dev/null || missing+=(procps)
        type -P systemd-analyze >/dev/null || missing+=(systemd)
        type -P npm >/dev/null || missing+=(npm)
    fi
    command -v promtool >/dev/null || promtool=(prometheus)
    all=("${missing[@]}" "${promtool[@]}")
    [ ${#all[@]} -eq 0 ] && return

    echo "Installing ${all[*]} ..."
    install_debian "${missing[@]}" >"$work/apt" 2>&1 && return
    grep '^E:\|^sudo:\|sudo: command' "$work/apt" | sort -u >&2
    echo "Could not install all of ${all[*]}." >&2
}

# For this run only. Debian 12 has neither Helm nor actionlint, and its kubectl lacks version 5 of Kustomize.
install_programs() {
    command -v micromamba >/dev/null || return 0
    local missing=()
    [[ "$(kubectl version --client 2>/dev/null)" =~ Kustomize\ Version:\ v[5-9] ]] || missing+=(kubernetes-client==1.34.3)
    [[ "$(helm version --short 2>/dev/null)" == v4.* ]] || missing+=(kubernetes-helm==4.2.0)
    command -v actionlint >/dev/null || missing+=(actionlint==1.7.12)
    [ ${#missing[@]} -eq 0 ] && return
    echo "Installing ${missing[*]} ..."
    micromamba create -q -y -p "$work/programs" --override-channels -c conda-forge "${missing[@]}" >"$work/conda" 2>&1 && return
    tail -n 5 "$work/conda" >&2
    echo "Could not install ${missing[*]}." >&2
}

# The build does not need the packages, so both go on at the same time. A test that still lacks one says so.
[ "$scope" = unit ] || { install_packages; install_programs; } &
installing=$!
export PATH="$work/programs/bin:$PATH"
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 QUICKSILVER_LOGIN=off

# The compiler and the processes of tests live for seconds: profiles for a better second compilation would cost them a quarter of the time and
# give nothing, as would compiling again what was called 30 times: 0x400 calls it is.
export DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=400 DOTNET_EnableDiagnostics=0
# Code that is never writable and executable at once costs system calls for each method that is compiled. The soak tests keep it, as nodes do.
[ "$explicit" = off ] && export DOTNET_EnableWriteXorExecute=0
# Memory that is returned to the system and taken again costs a fault for each page, which is slow in a virtual machine.
[ "$explicit" = off ] && export DOTNET_GCRetainVM=1 MALLOC_TRIM_THRESHOLD_=268435456 MALLOC_MMAP_THRESHOLD_=33554432
echo "Building ..."
start=$SECONDS
solution=Quicksilver.Orleans.sln
if [[ $scope != all && $scope != fast ]]; then
    list=$(for name in "${projects[@]}"; do echo "\"tests/$name/$name.csproj\""; done | paste -sd,)
    echo "{ \"solution\": { \"path\": \"$PWD/$solution\", \"projects\": [$list] } }" >"$work/selected.slnf"
    solution=$work/selected.slnf
fi
build() {
    # By itself, so that the time for downloads can be told from that of the compiler.
    dotnet restore "$solution" -p:Configuration=Release --nologo -v quiet -clp:ErrorsOnly || return
    echo "Restored packages in $((SECONDS - start)) s."
    # Copies of the libraries would be more than a gigabyte, which the disk writes while the first tests wait for their flushes.
    dotnet build "$solution" -c Release --no-restore --nologo -v quiet -clp:ErrorsOnly -p:CreateHardLinksForCopyLocalIfPossible=true
}
build || {
    echo "0 passed, 1 failed, 0 skipped"
    exit 1
}
wait "$installing"
echo "Built in $((SECONDS - start)) s."

# The arguments of a project's runner that select the class, the area, or the fast or slow tests, one on each line.
filters_of() {
    [[ $scope != fast && $scope != slow ]] || slow_lines | awk -v scope="$scope" -v project="$1" '
        $1 == project { for (i = 2; i <= NF; i++) print (scope == "fast" ? "-method-" : "-method") "\n*." $i "*" }'
    [ -z "$class" ] || printf -- '-method\n*.%s*\n' "$class"
    [ -z "$area" ] || area_lines | awk -v area="$area" -v project="$1" '
        $2 == project { rest = rest || ($1 == area && NF == 2); for (i = 3; i <= NF; i++) own[$i] = $1 == area }
        END { for (name in own) if (own[name] != rest) print (rest ? "-method-" : "-method") "\n*." name "*" }'
}

# Runs one project and leaves "passed failed skipped" in a file of its name, and beside it a line "reason<tab>test" for each skipped test.
run_project() {
    local name=$1 explicit=$2 work=$3 runner start=$SECONDS limit threads="" output code line options
    runner="artifacts/bin/$name/release/$name"
    [ -x "$runner" ] || { echo "$name was not built: add it to the solution." >&2; echo "0 1 0" >"$work/$name"; return; }

    local results=$PWD/artifacts/test-results/$name
    rm -rf "$results"
    mkdir -p "$results"
    export QS_LOGS=$results/logs
    mapfile -t options < <(filters_of "$name")
    options+=(-noColor -explicit "$explicit" -result-xml "$results/results.xml")

    # Tests with several processes each: more than two at a time would measure the machine.
    [ "$name" = Cluster.Tests ] && threads="-maxThreads 2"
    # Their processes end before a second compilation would pay.
    [[ "$explicit $name" =~ ^off\ (Cluster|Upgrade)\.Tests$ ]] && export DOTNET_TC_CallCounting=0
    # These wait for networks and timers most of the time.
    [ "$name" = Scenarios.Tests ] && threads="-maxThreads 4"
    # Their many nodes share one large heap. With the default sizes, a sixth of the time would go to collecting it.
    [ "$explicit $name" = "off Scenarios.Tests" ] && export DOTNET_GCgen0size=0x10000000 DOTNET_GCLOHThreshold=0x200000
    # Far above what any takes: one that hangs must not hang everything in silence. At an interrupt it ends its nodes, which would go on without it.
    limit="timeout --foreground -s INT -k 60 2400 env --default-signal=INT"
    if [ "$explicit" = only ]; then
        # A project takes many minutes, so each test is shown when it ends, and a failure at once.
        "$runner" "${options[@]}" -reporter verbose $threads 2>&1 | tee "$work/$name.log" |
            grep --line-buffered -E '\[FAIL\]$|\[FINISHED\] Time: ([1-9]|0\.)'
        code=${PIPESTATUS[0]}
        output=$(grep -vE '\[(STARTING|NOT RUN)\]$|\[FINISHED\] Time: ' "$work/$name.log")
    else
        output=$($limit "$runner" "${options[@]}" $threads 2>&1)
        code=$?
    fi
    line=$(grep -oE "Total: [0-9]+, Errors: [0-9]+, Failed: [0-9]+, Skipped: [0-9]+, Not Run: [0-9]+" <<<"$output" | tail -n 1)
    if [[ -z $line && $output == *"Total: 0"* ]]; then
        echo "0 0 0" >"$work/$name"
        return
    elif [ -z "$line" ]; then
        printf '%s\n%s ended with code %d and no result.\n' "$output" "$name" "$code"
        echo "0 1 0" >"$work/$name"
        return
    fi

    local total errors bad skip notrun
    read -r total errors bad skip notrun <<<"$(grep -oE '[0-9]+' <<<"$line" | tr '\n' ' ')"
    [ "$code" -ne 0 ] && [ $((bad + errors)) -eq 0 ] && errors=1
    if [ $((bad + errors)) -gt 0 ]; then
        echo "$output"
        sed -nE "s/^ *([A-Za-z0-9_.+]+)(\\(.*\\))? \\[FAIL\\].*/To run it again: ${runner//\//\\/} -explicit on -method '\\1'/p" <<<"$output" | sort -u
        [ ! -d "$QS_LOGS" ] || echo "The logs of its nodes are in ${QS_LOGS#"$PWD/"}."
    else
        rm -rf "$QS_LOGS"
    fi
    awk -v project="$name" '/ \[SKIP\]$/ { test = $1; sub(/\(.*/, "", test); n = split(test, part, "."); getline; sub(/^ +/, "")
        print $0 "\t" project ": " part[n - 1] "." part[n] }' <<<"$output" >"$work/$name.skipped"
    echo "$((total - bad - skip - notrun)) $((bad + errors)) $skip" >"$work/$name"
    printf '%-22s %4d run, %d failed, %d skipped, %d s\n' "$name" $((total - notrun)) $((bad + errors)) "$skip" $((SECONDS - start))
}
export -f run_project filters_of area_lines slow_lines
export area class scope

# run_projects LANES PRIORITY NAME...
run_projects() {
    printf '%s\n' "${@:3}" | nice -n "$2" xargs -P "$1" -I{} bash -c 'run_project "$@"' _ {} "$explicit" "$work"
}

# Two projects at a time: beside the longest at first those that wait most, and the short ones last.
foreground=(Scenarios.Tests Sequencing.Tests Upgrade.Tests Replication.Tests Cluster.Tests Storage.Tests Dashboard.Tests)
# These only compute and have no deadlines. They get the processor time that the others leave.
background=(Simulation Model.Tests Architecture.Tests Testing.Tests)
for name in "${projects[@]}"; do
    [[ " ${foreground[*]} ${background[*]} " == *" $name "* ]] || foreground+=("$name")
done
if [ "$explicit" = only ]; then
    # Long tests measure, and have the machine for themselves.
    run_projects 1 0 "${projects[@]}"
elif [ "$scope" != fast ]; then
    run_projects 2 0 "${projects[@]}"
else
    # A pipe, because a job that is started with & ignores an interrupt.
    { run_projects 1 5 "${background[@]}" >&3 | run_projects 2 0 "${foreground[@]}"; } 3>&1
fi

passed=0 failed=0 skipped=0
for name in "${projects[@]}"; do
    # Without a result the run of this project was ended from outside.
    read -r good bad skip <"$work/$name" || { good=0 bad=1 skip=0; }
    passed=$((passed + good)) failed=$((failed + bad)) skipped=$((skipped + skip))
done
if [ "$skipped" -gt 0 ]; then
    printf '\nSkipped tests:\n'
    LC_ALL=C sort -u "$work"/*.skipped | awk -F '\t' '$1 != reason { reason = $1; print "\n" reason } { print "    " $2 }'
    echo
    is_ci && echo "With CI=true a skipped test is a failure."
fi
[ "$scope" != fast ] || echo "The tests of tests/slow.txt were left out: ./test.sh --slow runs them."
[ $((passed + failed + skipped)) -gt 0 ] || echo "No test matches. Check the name, and whether it is a fast test or needs --soak."
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ] && { [ "$skipped" -eq 0 ] || ! is_ci; }
