#!/usr/bin/env bash
# Measures the .NET client at a hub of one node, without TLS.
#   bench/client.sh tables                    a live table, compared with a ConcurrentDictionary, a scan and Redis; needs redis-server
#   bench/client.sh tables --lookups          only its lookups, its memory and one load, without Redis
#   bench/client.sh tables --calls            each call of a live table, at 20,000 and at 200,000 rows
#   bench/client.sh gets CHECKOUT [ROUNDS]    rate and allocations of gets, puts and lookups, in turn with the client of another checkout
#   bench/client.sh application CHECKOUT      size of a web application with a table, and time to its first lookup, in turn with another checkout
set -euo pipefail
if [[ ! $* =~ ^tables( --lookups| --calls)?$ && (! ${1:-} =~ ^(gets|application)$ || ! -f ${2:-}/Quicksilver.Orleans.sln) ]]; then
    sed -n '2,7s/^# //p' "${BASH_SOURCE[0]}" >&2
    exit 2
fi

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill; wait; rm -rf "$work"' EXIT
build() { dotnet build "$1" -c Release --nologo -v quiet -clp:ErrorsOnly >&2; }

build "$root/src/Silo"
"$root/artifacts/bin/Quicksilver.Silo/release/Quicksilver.Orleans.Silo" --Quicksilver:{Role=hub,NodeId=hub-0,DataDirectory="$work/data"} \
    --Quicksilver:{Ports:{Gateway=24100,Http=24101,Silo=24102},Hub:Members=hub-0=127.0.0.1:24103} >"$work/log" 2>&1 &
until grep -qs 'is ready' "$work/log"; do
    kill -0 $! 2>/dev/null || { cat "$work/log" >&2; exit 1; }
    sleep 1
done

if [ "$1" = tables ]; then
    build "$root/bench/Tables"
    if [ $# = 2 ]; then
        "$root/artifacts/bin/Tables/release/Tables" http://127.0.0.1:24101 "$2" "$work"
        exit
    fi

    redis-server --bind 127.0.0.1 --port 24104 --save '' --dir "$work" >/dev/null &
    "$root/artifacts/bin/Tables/release/Tables" http://127.0.0.1:24101 127.0.0.1:24104
    exit
fi

if [ "$1" = application ]; then
    other=$(cd "$2" && pwd)
    curl -fsS -X PUT -o /dev/null http://127.0.0.1:24101/v1/tenants
    for i in $(seq 1000); do
        curl -fsS -X PUT -o /dev/null -d "http://10.0.0.$i" "http://127.0.0.1:24101/v1/tenants/$i"
    done

    # Publishes the application with the smallest package of a checkout that has tables.
    publish() {
        local project=$2/src/Core/Quicksilver.Core.csproj
        [ -f "$project" ] || project=$2/src/Client/Quicksilver.Client.csproj
        dotnet new web -o "$work/$1" -n Application --no-restore >/dev/null
        dotnet add "$work/$1" reference "$project" >/dev/null
        cat >"$work/$1/Program.cs" <<'END'
using Quicksilver.Client;

var builder = WebApplication.CreateBuilder(args);
builder.Logging.ClearProviders();
builder.AddQuicksilverClient().AddTable<string>("tenants");
var app = builder.Build();
await app.StartAsync();
Console.WriteLine(app.Services.GetRequiredService<ITable<string>>().Current["1000"]);
await app.StopAsync();
END
        dotnet publish "$work/$1" -o "$work/$1.out" -p:SatelliteResourceLanguages=en --nologo -v quiet -clp:ErrorsOnly >&2
        find "$work/$1.out" -name '*.dll' ! -name Application.dll -printf '%s\n' |
            awk -v build="$1" '{ bytes += $1 } END { printf "%s: %d DLLs, %.1f MB\n", build, NR, bytes / 1e6 }'
    }
    publish this "$root"
    publish other "$other"

    for _ in $(seq 21); do
        for build in this other; do
            began=$(date +%s%N)
            "$work/$build.out/Application" --urls=http://127.0.0.1:0 --ConnectionStrings:quicksilver=http://127.0.0.1:24101 |
                { read -r _ && echo $((($(date +%s%N) - began) / 1000000)); } >>"$work/$build.times"
        done
    done
    for build in this other; do
        echo "$build: first lookup after $(sort -n "$work/$build.times" | sed -n 11p) ms (median of 21)"
    done
    exit
fi

cp -r "$root/bench/Gets" "$2/bench/"
build "$root/bench/Gets"
build "$2/bench/Gets"
"$root/artifacts/bin/Gets/release/Gets" orleans 127.0.0.1:24100 "$2/artifacts/bin/Gets/release/Gets" "${3:-31}"
"$root/artifacts/bin/Gets/release/Gets" http 127.0.0.1:24101 "$2/artifacts/bin/Gets/release/Gets" "${3:-31}"
