#!/usr/bin/env bash
# Records a hub of one after qs apply, and the applied files, as applied.tar.gz. See README.md.
#   Released/record-apply.sh BUILD
set -euo pipefail
# shellcheck source-path=SCRIPTDIR
. "$(dirname "${BASH_SOURCE[0]}")/recording.sh"
begin_recording "${1:?usage: record-apply.sh BUILD}"
qs() { "$bin/qs" "$@" --gateway 127.0.0.1:29100 --timeout 60; }

mkdir -p "$work/data/files/flags"
cd "$work/data/files"
printf '{ "id": "old", "enabled": true }' >flags/old.json
printf '{"Db":{"Host":"localhost"},"Cache":{"Sizes":[1, 2]}}' >common
printf '{"Db":{"Host":"db.example"}}' >prod

"$bin/quicksilver" --Quicksilver:{Role=hub,NodeId=hub-0,DataDirectory="$work/data/hub-0",Hub:Members=hub-0=127.0.0.1:29102} \
    --Quicksilver:Ports:{Gateway=29100,Http=29101,Silo=29103} >"$work/hub-0.log" 2>&1 &
nodes+=($!)
wait_until grep -q 'is ready' "$work/hub-0.log"
qs keyspace create applied
qs apply --note v1 applied common --format appsettings
qs apply --note v1 applied prod --format appsettings --into prod/
qs apply --note v1 applied flags --flags --into flags/
kill_nodes 0
pack applied "$work/data"
