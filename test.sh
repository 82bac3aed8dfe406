#!/usr/bin/env bash
# Builds everything in Release and runs one tier of the tests. The quick tier needs only the SDK. For the other tiers, the script installs
# what the tests need if it runs as root on Debian, or with CI=true through sudo. It lists the tests that were skipped.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

# The lines of the table of areas, without its comments.
area_lines() { grep '^[a-z]' tests/areas.txt; }

areas=($(area_lines | awk '!seen[$1]++ { print $1 }'))
# The longest projects start first, and those that mostly wait run beside those that compute.
projects=($(cd tests && printf '%s\n' {Scenarios,Upgrade,Dashboard,Processes,Cluster,Core}.Tests Simulation \
    {Sequencing,Install,Cli}.Tests *.Tests | awk '!seen[$1]++'))
# A project declares the tier of its tests. A trait overrides that (tests/Testing/Tier.cs).
quick_projects=$(for name in "${projects[@]}"; do grep -qF '<TestTier>Quick<' "tests/$name/$name.csproj" && echo "$name"; done | paste -sd' ')
export quick_projects

help() {
    cat <<END
usage: ./test.sh                                  the quick tests, which need only the SDK
       ./test.sh --integration                    clusters, browsers, packages, upgrades, and one round of the proof of each guarantee
       ./test.sh PROJECT [CLASS]                  the quick and integration tests of one project or class, such as: Storage ViewTests
       ./test.sh --soak [AREA] [N|full]           the long tests, with one round each, with N, or in their full size
       ./test.sh --soak PROJECT [CLASS] [N|full]
       ./test.sh --soak --changed REVISION        lists the areas whose sources have changed since a git revision

CLASS can also be the start of CLASS.METHOD. Results, and the logs of nodes after a failure, are in artifacts/test-results.

$(fold -s -w 120 <<<"Projects: ${projects[*]%.Tests}")
$(fold -s -w 120 <<<"Areas: ${areas[*]}")
END
}

usage() {
    { echo "$1"; echo; help; } >&2
    exit 2
}

if [ "${1:-} ${2:-}" = "--soak --changed" ]; then
    [ $# -eq 3 ] || usage "--changed needs one revision, such as origin/main."
    changed=$(git diff --name-only "$3" --) || exit 2
    grep '^[^#]' tests/area-sources.txt | while read -r path names; do
        ! grep -qE "^$path(/|$)" <<<"$changed" || printf '%s\n' $names
    done | sort -u
    exit
fi

# The tier is quick, integration or soak; short stands for the first two together.
tier=short area='' class=''
# What the tests run against, as Debian packages.
packages=(publicsuffix strace curl nginx chromium-headless-shell fonts-liberation nftables iproute2 libfaketime e2fsprogs
    protobuf-compiler protobuf-compiler-grpc libprotobuf-dev python3-grpcio python3-protobuf postgresql sqlite3 gcc libc6-dev
    systemd-container)
if [ "${1:-}" = --soak ]; then
    tier=soak
    packages+=(buildah podman runc file jq unzip zip wine wine64
        libhoel1.4 libiddawc1.1 libconfig9 libcbor0.8 liboath0 ansible-core)
    shift
    export QS_SOAK=1
    if [[ ${!#} =~ ^([1-9][0-9]*|full)$ ]]; then
        if [ "${!#}" = full ]; then unset QS_SOAK; else QS_SOAK=${!#}; fi
        set -- "${@:1:$#-1}"
    fi
fi

# Prints the projects that have a test with a trait of that tier.
projects_with() { grep -rlF --include='*.cs' "Tier.$1)]" "${projects[@]/#/tests/}" | cut -d/ -f2 | sort -u; }

if [[ ${1:-} =~ ^(-h|--help)$ ]]; then
    help
    exit
elif [[ "$tier $*" =~ ^short\ (--unit)?$ ]]; then
    tier=quick projects=($(projects_with Quick) $quick_projects)
elif [[ "$tier $*" =~ ^short\ (--integration|--slow)$ ]]; then
    tier=integration projects=($(printf '%s\n' "${projects[@]}" | grep -vxF "${quick_projects// /$'\n'}") $(projects_with Integration))
elif [[ $tier == soak && $# -eq 1 && " ${areas[*]} " == *" $1 "* ]]; then
    area=$1 projects=($(area_lines | awk -v area="$1" '$1 == area && !seen[$2]++ { print $2 }'))
elif [ $# -gt 0 ]; then
    [ $# -le 2 ] || usage "There are too many arguments."
    name=$(basename -- "$1" .Tests)
    name=$(printf '%s\n' "${projects[@]}" | grep -ixF -e "$name" -e "$name.Tests") || usage "'$1' is not a project, or an area after --soak."
    projects=("$name") class=${2:-}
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
    [ "$tier" = soak ] || install+=(--no-install-recommends)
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

# For this run only. Debian 12 has neither Helm nor actionlint.
install_programs() {
    command -v micromamba >/dev/null || return 0
    local missing=()
    [[ "$(helm version --short 2>/dev/null)" == v4.* ]] || missing+=(kubernetes-helm==4.2.0)
    command -v actionlint >/dev/null || missing+=(actionlint==1.7.12)
    [ ${#missing[@]} -eq 0 ] && return
    echo "Installing ${missing[*]} ..."
    micromamba create -q -y -p "$work/programs" --override-channels -c conda-forge "${missing[@]}" >"$work/conda" 2>&1 && return
    tail -n 5 "$work/conda" >&2
    echo "Could not install ${missing[*]}." >&2
}

# The build does not need the packages, so both go on at the same time. A test that still lacks one says so.
needs_programs() { [[ $tier != quick && ($tier != short || " $quick_projects " != *" $projects "* || -n $(projects_with Integration)) ]]; }
! needs_programs || { install_packages; install_programs; } &
installing=$!
export PATH="$work/programs/bin:$PATH"
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
# The programs of the tests must find the runtime of this SDK, wherever it is installed.
export DOTNET_ROOT=${DOTNET_ROOT:-$(dotnet --list-sdks | sed -n '$s/.*\[\(.*\)\/sdk\]$/\1/p')}

# The compiler and the processes of tests live for seconds, so profiles for a better second compilation cost them time and give nothing.
export DOTNET_TieredPGO=0
# Code that is never writable and executable at once costs system calls for each method that is compiled. The soak tests keep it, as nodes do.
[ "$tier" = soak ] || export DOTNET_EnableWriteXorExecute=0
# The tests keep all cores busy, so a thread that spins for work takes time from another process.
[ "$tier" = soak ] || export DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
echo "Building ..."
start=$SECONDS
solution=Quicksilver.Orleans.sln
if [[ $tier == short || $tier == soak ]]; then
    list=$(for name in "${projects[@]}"; do echo "\"tests/$name/$name.csproj\""; done | paste -sd,)
    echo "{ \"solution\": { \"path\": \"$PWD/$solution\", \"projects\": [$list] } }" >"$work/selected.slnf"
    solution=$work/selected.slnf
fi
build() {
    # Runs the analyzers, and makes warnings errors.
    local -x CheckCode=${CheckCode:-true}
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

# A test builds the last release if it is missing, but the compiler would then slow down the tests beside it. A failure shows in those tests.
folder=release
if [ "$tier" = integration ]; then
    tests/Upgrade.Tests/Released/build.sh &
    tests/precompile.sh || { echo "0 passed, 1 failed, 0 skipped" && exit 1; }
    folder=precompiled
    wait
    echo "The last release and the precompiled programs are ready at $SECONDS s."
fi

# The arguments of a project's runner that select the tier, the class or the area, one on each line.
filters_of() {
    local kind=integration
    [[ " $quick_projects " != *" $1 "* ]] || kind=quick
    case "$tier $kind" in
        "quick quick") printf '%s\n' -trait- Tier=Integration ;;
        "quick integration") printf '%s\n' -trait Tier=Quick ;;
        "integration quick") printf '%s\n' -trait Tier=Integration ;;
        "integration integration") printf '%s\n' -trait- Tier=Quick ;;
        proof*) printf '%s\n' -trait Tier=Proof ;;
    esac
    [ -z "$class" ] || printf -- '-method\n*.%s*\n' "$class"
    [ -z "$area" ] || area_lines | awk -v area="$area" -v project="$1" '
        $2 == project { rest = rest || ($1 == area && NF == 2); for (i = 3; i <= NF; i++) own[$i] = $1 == area }
        END { for (name in own) if (own[name] != rest) print (rest ? "-method-" : "-method") "\n*." name "*" }'
}

# Runs one project and leaves "passed failed skipped" in a file of its name, and beside it a line "reason<tab>test" for each skipped test.
run_project() {
    local name=$1 explicit=off runner start=$SECONDS limit output code line options
    runner="artifacts/bin/$name/$folder/$name"
    mapfile -t options < <(filters_of "$name")
    [[ $tier != soak && $tier != proof ]] || explicit=only
    [ "$tier" != proof ] || name=$name.proofs
    [ -x "$runner" ] || { echo "$name was not built: add it to the solution." >&2; echo "0 1 0" >"$work/$name"; return; }

    local results=$PWD/artifacts/test-results/$name
    rm -rf "$results"
    mkdir -p "$results"
    export QS_LOGS=$results/logs
    options+=(-noColor -explicit "$explicit" -result-xml "$results/results.xml")

    # The many nodes of the scenarios share one large heap. With the default sizes, a sixth of the time would go to collecting it.
    [ "$explicit $name" = "off Scenarios.Tests" ] && export DOTNET_GCgen0size=0x10000000
    # These tests start many short-lived nodes. Optimizing a method after 0x400 calls instead of 30 saves up to a fifth of their CPU time.
    [[ $tier != soak && $name =~ ^(Processes|Upgrade|Scenarios)\. ]] && export DOTNET_TC_CallCountThreshold=400
    # The simulations stay in the same loops for minutes, so a profile saves a quarter of their time.
    [ "$name" = Simulation ] && export DOTNET_TieredPGO=1
    # Far above what any takes: one that hangs must not hang everything in silence. At an interrupt it ends its nodes, which would go on without it.
    limit="timeout --foreground -s INT -k 60 3600 env --default-signal=INT"
    if [ "$tier" = soak ]; then
        # A project takes many minutes, so each test is shown when it ends, and a failure at once.
        "$runner" "${options[@]}" -reporter verbose 2>&1 | tee "$work/$name.log" |
            grep --line-buffered -E '\[FAIL\]$|\[FINISHED\] Time: ([1-9]|0\.)'
        code=${PIPESTATUS[0]}
        output=$(grep -vE '\[(STARTING|NOT RUN)\]$|\[FINISHED\] Time: ' "$work/$name.log")
    else
        output=$($limit "$runner" "${options[@]}" 2>&1)
        code=$?
    fi
    line=$(grep -oE "Total: [0-9]+, Errors: [0-9]+, Failed: [0-9]+, Skipped: [0-9]+, Not Run: [0-9]+" <<<"$output" | tail -n 1)
    # A runner that was interrupted also prints "Total: 0".
    if [[ -z $line && $code -eq 0 && $output == *"Total: 0"* ]]; then
        echo "0 0 0" >"$work/$name"
        return
    elif [ -z "$line" ]; then
        printf '%s\n%s ended with code %d and no result.\n' "$output" "$name" "$code"
        [ "$code" -ne 124 ] || echo "It was interrupted after an hour. The last failures above show where its tests were waiting."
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
    printf '%-24s %4d run, %d failed, %d skipped, %d s\n' "$name" $((total - notrun)) $((bad + errors)) "$skip" $((SECONDS - start))
}
export -f run_project filters_of area_lines
export area class tier work folder

# run_projects LANES NAME...
run_projects() {
    printf '%s\n' "${@:2}" | xargs -P "$1" -I{} bash -c 'run_project "$@"' _ {}
}

if [ "$tier" = soak ]; then
    # Long tests measure, and have the machine for themselves.
    run_projects 1 "${projects[@]}"
elif [ "$tier" != integration ]; then
    run_projects 2 "${projects[@]}"
else
    run_projects 2 $(printf '%s\n' "${projects[@]}" | grep -vx Simulation)
    # The simulations have no deadlines, so they can take the processor time that the proofs leave while they wait.
    nice -n 19 bash -c 'run_project Simulation' &
    proofs=($(projects_with Proof))
    # A time limit must not block an unrelated change on a slow machine. The checks of the data stay as they are.
    tier=proof QS_SOAK=1 QS_HOSTS_SLOW=${QS_HOSTS_SLOW:-3} run_projects 1 "${proofs[@]}"
    wait
    projects+=("${proofs[@]/%/.proofs}")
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
[ $((passed + failed + skipped)) -gt 0 ] || echo "No test matches. Check the name, and whether the test needs --soak."
echo "Done in $SECONDS s."
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ] && { [ "$skipped" -eq 0 ] || ! is_ci; }
