#!/usr/bin/env bash
# Kills a hub of three under load, and records its data directories and the acknowledged writes as SCENE.tar.gz. See README.md.
#   Released/record-hub.sh BUILD SCENE...
set -euo pipefail
# shellcheck source-path=SCRIPTDIR
. "$(dirname "${BASH_SOURCE[0]}")/recording.sh"
begin_recording "${1:?usage: record-hub.sh BUILD SCENE...}"

# The Raft log has these addresses, so RecordedHubTests uses them too.
address() { echo "127.240.0.$(($1 + 1))"; }
endpoint() { echo "$(address "$1"):$((29100 + 4 * $1 + $2))"; }
qs() { "$bin/qs" "$@" --gateway "$(endpoint "$leader" 0)" --timeout 60; }

start() {
    local port=$((29100 + 4 * $1)) member
    local settings=(--Quicksilver:{Role=hub,NodeId="hub-$1",DataDirectory="$data/hub-$1",Address="$(address "$1")",AllowInsecure=true})
    settings+=(--Quicksilver:Ports:{Gateway="$port",Http=$((port + 1)),Silo=$((port + 3))})
    for member in 0 1 2; do
        settings+=("--Quicksilver:Hub:Members:$member=hub-$member=$(endpoint "$member" 2)")
    done

    # Nodes before version 0.3 find each other in a membership store.
    [[ ${folder##*/} != 0[1-3]-* ]] || settings+=("--Quicksilver:Membership:Directory=$work/membership")
    "$bin/quicksilver" "${settings[@]}" >>"$work/hub-$1.log" 2>&1 &
    nodes[$1]=$!
}

form_hub() {
    local member
    rm -rf "$data" "$work/membership" "$work"/writer-*
    mkdir "$data"
    for member in 0 1 2; do start "$member"; done
    for member in 0 1 2; do wait_until curl -sf -o /dev/null "http://$(endpoint "$member" 1)/healthz/ready"; done
    leader=0
    qs keyspace create load
    leader=$(qs hub list | grep -w leader | grep -oP 'hub-\K\d' | head -n 1)
    follower=$(((leader + 1) % 3)) last=$(((leader + 2) % 3))
}

# The writer NAME puts keys until its first failure. Further arguments are options of curl.
start_writer() {
    curl -sf --fail-early -X PUT -d "$1" -w '%{stderr}%{http_code} %{url}\n' "${@:2}" \
        "http://$(endpoint "$leader" 1)/v1/load/$1-[1-1000000]" >/dev/null 2>"$work/writer-$1" &
}

count_writes() { cat "$work"/writer-* 2>/dev/null | wc -l; }
has_written() { [ "$(count_writes)" -ge "$1" ]; }

# Zeros keep the archive small.
write_mebibytes() {
    qs keyspace create bulk
    head -c 1M /dev/zero >"$work/zeros"
    curl -sSf --fail-early -X PUT --data-binary "@$work/zeros" "http://$(endpoint "$leader" 1)/v1/bulk/k[1-$1]" >/dev/null
}

# A stage can last only milliseconds, so the loop does not sleep.
freeze_last_when() {
    local end=$((SECONDS + 30))
    until "$1" || ((SECONDS > end)); do :; done
    kill -STOP "${nodes[last]}"
    sleep 0.1
    "$1" || { echo "The member has passed the stage $1. Record it again." >&2; exit 1; }
}

# One member lags. The leader's last request reaches the other one, but no member learns that its entries are committed.
record_killed() {
    local writer
    for writer in a b c d; do start_writer "$writer"; done
    wait_until has_written 300
    kill -STOP "${nodes[last]}"
    wait_until has_written $(($(count_writes) + 50))
    kill -STOP "${nodes[follower]}"
    sleep 0.05
    kill -STOP "${nodes[leader]}"
    kill -CONT "${nodes[follower]}"
    sleep 0.1
}

has() { [ -e "$data/hub-$last/$1" ]; }
is_receiving_snapshot() { has joining && has snapshot/state; }
is_copying_log() { has joining && has database && ! has raft/members; }
is_awaiting_vote() { has joining && has raft/members; }
is_catching_up() { has raft/behind && [ "$(du -sbm "$data/hub-$last/db" 2>/dev/null | cut -f 1)" -gt 20 ]; }

record_join() {
    start_writer a --rate 20/s
    write_mebibytes 12
    kill_nodes "$last"
    rm -r "$data/hub-$last"

    # The exit code 6 says that the member has not joined yet.
    qs hub repair "hub-$last" --wait 0 || [ $? = 6 ]
    start "$last"
    freeze_last_when "$1"
}

# The others write more than they keep of their Raft log. A member of version 0.1 notes that it is behind, and exits.
record_behind() {
    start_writer a --rate 20/s
    wait_until has_written 10
    kill_nodes "$last"
    write_mebibytes 135
    start "$last"
    wait_until has raft/behind
    wait "${nodes[last]}" || true
    unset "nodes[last]"
}

data=$work/data
for scene in "${@:2}"; do
    form_hub
    case $scene in
        killed) record_killed ;;
        join-snapshot) record_join is_receiving_snapshot ;;
        join-log) record_join is_copying_log ;;
        join-vote) record_join is_awaiting_vote ;;
        behind) record_behind ;;
        catch-up) record_behind; start "$last"; freeze_last_when is_catching_up ;;
        *) echo "There is no scene $scene." >&2; exit 2 ;;
    esac
    kill_nodes "${!nodes[@]}"
    wait
    sed -n 's|^2.. .*/||p' "$work"/writer-* >"$data/acknowledged"
    pack "$scene" "$data"
done
