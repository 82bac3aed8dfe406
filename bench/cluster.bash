# For the scripts beside it: builds, and starts three hub nodes and the regions eu and us, whose data goes with them at the end.
# Sets load and data, and has gateway NODE and memory WHEN. $1: where the data is to lie, by default below /tmp.
# QS_NODE names the executable of another build of the node, to compare with it.
directory="$(mktemp -d "${1:-/tmp}/quicksilver-bench-XXXXXX")"
data="$directory/cluster"
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
dotnet build Quicksilver.Orleans.sln -c Release --nologo -v quiet -clp:ErrorsOnly
load=artifacts/bin/Load/release/Quicksilver.Load

gateway() { grep -o "{[^}]*\"node\": *\"$1\"[^}]*}" <(tr -d '\n' <"$data/cluster.json") | grep -o '"gateway": *"[^"]*"' | cut -d'"' -f4; }

memory() {
    echo "Resident memory, MiB ($1):"
    for pid in $(grep -o '"pid": *[0-9]*' "$data/cluster.json" | grep -o '[0-9]*'); do
        awk -v node="$(tr '\0' '\n' <"/proc/$pid/cmdline" | tail -n 1 | xargs basename -s .json)" '/^VmRSS/ { printf "  %-6s %d\n", node, $2 / 1024 }' "/proc/$pid/status"
    done
}

trap './infra/local/cluster.sh down --data "$data" >/dev/null || true; rm -rf "$directory"' EXIT
./infra/local/cluster.sh up --data "$data" ${QS_NODE:+--executable "$QS_NODE"} >/dev/null
