#!/bin/sh
# Runs the qs of this clone. Unlike 'dotnet run', it asks the build only if a source has changed.
set -eu
root=$(cd "$(dirname "$0")" && pwd)
output=$root/artifacts/bin/Quicksilver.Cli/debug
stamp=$output/built

if [ ! -e "$stamp" ] || [ -n "$(find "$root/src" "$root"/Directory.* -name node_modules -prune -o -newer "$stamp" -print)" ]; then
    echo "Building qs ..." >&2
    if ! log=$(dotnet build "$root/src/Cli" --nologo --verbosity quiet </dev/null 2>&1); then
        echo "$log" >&2
        exit 1
    fi
    touch "$stamp"
fi
exec dotnet "$output/qs.dll" "$@"
