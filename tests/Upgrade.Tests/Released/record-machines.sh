#!/usr/bin/env bash
# Records the files that init and join write on three machines, and an unused token, as machines.tar.gz. See README.md.
#   Released/record-machines.sh BUILD
set -euo pipefail
# shellcheck source-path=SCRIPTDIR
. "$(dirname "${BASH_SOURCE[0]}")/recording.sh"
begin_recording "${1:?usage: record-machines.sh BUILD}"
homes=$work/machines

# The clock is set back so far that all certificates have already expired. A test that passes today thus cannot fail by their age later.
clock=(env "LD_PRELOAD=$(ls /usr/lib/*/faketime/libfaketime.so.1)" FAKETIME=-4000d FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0)

# Runs a program on a machine, which has the folder and the address that JoinedMachineTests gives it.
on() {
    mkdir -p "$homes/$1"
    cd "$homes/$1"
    exec "${clock[@]}" env -u XDG_CONFIG_HOME -u QUICKSILVER_LOGIN HOME="$PWD" "$bin/$2" "${@:3}"
}

qs() { (on 10-0-0-1 qs "$@" --timeout 60); }

set_up() {
    (on "$1" quicksilver "${@:2}" --directory node)
    on "$1" quicksilver --config "$homes/$1/node/settings.json" >"$work/$1.log" 2>&1 &
    nodes+=($!)
    wait_until grep -q 'is ready' "$work/$1.log"
}

new_token() { qs invite "$@" | grep -oP 'join \K\S+'; }

set_up 10-0-0-1 init prod --address 127.210.0.1
set_up 10-0-0-2 join "$(new_token --hub)" --address 127.210.0.2
set_up 10-1-0-1 join "$(new_token --region eu)" --address 127.210.1.1
qs keyspace create shop
qs put shop before released
qs invite --region eu >"$homes/invitation"
wait_until qs get shop before --gateway 127.210.1.1:30000
kill_nodes "${!nodes[@]}"

"${clock[@]}" date +%s >"$homes/time"
printf %s "$homes" >"$homes/root"
pack machines "$homes"
