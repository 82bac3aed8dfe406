#!/usr/bin/env bash
# Measures 5,000 applications that load and follow a keyspace over HTTP at one node of a region: the node's memory, its CPU beside puts
# that they do not follow, and the time until all have a put.
# Starts three hub nodes and two regions on this machine. Options go to the load generator: --count 5000, --keys 1000, --puts 20,
# --unrelated 20, --distinct. QS_NODE=FILE measures another build of the node.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
options=("$@")
set --
source bench/cluster.bash
node=$(grep -o '{[^}]*"node": *"eu-0"[^}]*}' <(tr -d '\n' <"$data/cluster.json"))
"$load" watches --url "http://$(grep -o '"http": *"[^"]*"' <<<"$node" | cut -d'"' -f4)" --pid "$(grep -o '"pid": *[0-9]*' <<<"$node" | grep -o '[0-9]*')" "${options[@]}"
