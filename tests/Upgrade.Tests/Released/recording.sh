# shellcheck shell=bash
# What the scripts that record a release have in common.

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
nodes=()

# Builds BUILD (see build.sh), and sets $folder, $work and $bin. The programs are $bin/qs and $bin/quicksilver.
begin_recording() {
    local packages=${NUGET_PACKAGES:-$HOME/.nuget/packages} program
    folder=$here/${1%.programs}
    work=$(mktemp -d)
    bin=$work/bin
    trap end_recording EXIT
    "$here/build.sh" "$1"
    cp -r "$here/../../../artifacts/released/$1" "$bin"

    # The node looks for the database's library beside itself, and not in its package.
    ln -s "$packages/$(grep -i '^rocksdb/' "$bin/packages.txt" | tr '[:upper:]' '[:lower:]')/runtimes" "$bin/runtimes"
    for program in qs=qs quicksilver=Quicksilver.Orleans.Silo; do
        printf '#!/bin/sh\nexec dotnet exec --additionalprobingpath "%s" "%s" "$@"\n' "$packages" "$bin/${program#*=}.dll" >"$bin/${program%=*}"
        chmod +x "$bin/${program%=*}"
    done
}

end_recording() {
    local code=$?
    jobs -p | xargs -r kill -KILL 2>/dev/null || true
    [ "$code" = 0 ] || tail -n 10 "$work"/*log >&2 || true
    rm -rf "$work"
}

wait_until() {
    local end=$((SECONDS + 60))
    until "$@"; do
        ((SECONDS < end)) || { echo "Timed out: $*" >&2; exit 1; }
        sleep 0.1
    done
}

# Kills the processes at these indexes of $nodes, all at once.
kill_nodes() {
    local index processes=()
    for index; do
        processes+=("${nodes[index]}")
        unset "nodes[index]"
    done
    kill -KILL "${processes[@]}"
    wait "${processes[@]}" 2>/dev/null || true
}

# Packs the content of DIRECTORY as NAME.tar.gz of the release.
#   pack NAME DIRECTORY
pack() {
    (cd "$2" && tar --sort=name --owner=0 --group=0 --numeric-owner --dereference -c -- *) | gzip -9n >"$folder/$1.tar.gz"
    du -h "$folder/$1.tar.gz"
}
