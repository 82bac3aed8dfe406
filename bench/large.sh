#!/usr/bin/env bash
# Measures what values of 25 MiB cost, one every 5 s: the bytes that each node writes per byte, and gets of small values in a region that replicates them (eu)
# and in a control region that does not (us). Starts three hub nodes and both regions on this machine; their data lies in a new directory below the one that
# is named, or below /tmp, and takes 5 GB. UPLOADS: number of values, by default 12. GETS: per second in each region, by default 2,000.
# DELETE=1: then deletes three of four values, and shows the disk usage 14 minutes later.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source bench/cluster.bash
seconds=$((${UPLOADS:-12} * 5))
value=26214400
hubs=(--gateway "$(gateway hub-0)" --gateway "$(gateway hub-1)" --gateway "$(gateway hub-2)")
gets=(--scenario get --keys 10000 --rate "${GETS:-2000}" --concurrency 64)

written() { awk '/^write_bytes/ { print $2 }' "/proc/$(grep -o "{[^}]*\"node\": *\"$1\"[^}]*}" <(tr -d '\n' <"$data/cluster.json") | grep -o '"pid": *[0-9]*' | grep -o '[0-9]*')/io"; }

sed -i 's/"Role":/"Keyspaces": ["load"], "Role":/' "$data/config/us-0.json"
./infra/local/cluster.sh restart us-0 --data "$data"
"$load" "${gets[@]}" --gateway "$(gateway eu-0)" --warmup 1 --seconds 3 || echo "The gets did not keep the rate."
memory "with small values"

nodes=(hub-0 hub-1 hub-2 eu-0 us-0)
declare -A before
for node in "${nodes[@]}"; do before[$node]=$(written "$node"); done
readers=()
for node in eu-0 us-0; do
    "$load" "${gets[@]}" --gateway "$(gateway "$node")" --seconds "$((seconds - 2))" >"$directory/$node" &
    readers+=($!)
done
"$load" --scenario put "${hubs[@]}" --keyspace large --keys 1000000 --value-bytes "$value" --rate 0.2 --concurrency 4 --warmup 0 --seconds "$seconds" --json >"$directory/puts" ||
    echo "The puts did not keep the rate."
for reader in "${readers[@]}"; do wait "$reader" || echo "The gets did not keep the rate."; done
echo "Gets with large values (eu):" && cat "$directory/eu-0"
echo "Gets in the control region (us):" && cat "$directory/us-0"
memory "with large values"

# An idle node flushes its memtables within two checks of the retention. Those bytes count too.
sleep 22
count=$(grep -o '"count":[0-9]*' "$directory/puts" | cut -d: -f2)
echo "Bytes written per byte of $count values:"
for node in "${nodes[@]}"; do
    awk -v node="$node" -v bytes="$(($(written "$node") - before[$node]))" -v put="$((count * value))" 'BEGIN { printf "  %-6s %.2f\n", node, bytes / put }'
done

[ "${DELETE:-0}" = 1 ] || exit 0
qs() { artifacts/bin/Quicksilver.Cli/release/qs "$@" "${hubs[@]}" --timeout 60; }
for key in $(qs scan large --keys-only | awk 'NR % 4 != 1'); do qs delete large "$key" >/dev/null; done

# The hub deletes the parts of a value after ten to twelve minutes, and the nodes then need two more.
sleep 840
echo "Disk with $(((count + 3) / 4 * value >> 20)) MiB of live values:"
qs status --disk
