#!/usr/bin/env bash
# Adds the build of a commit to those that today's build is tested against, with data that it has written. See README.md.
#   Released/add.sh COMMIT [FIRST-OF-FIFTY-FREE-PORTS]
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
. ./recording.sh
commit=$(git rev-parse --short=8 "${1:?usage: add.sh COMMIT [PORT]}^{commit}")
port=${2:-23000}
previous=$(ls -d [0-9]*/ | tail -n 1)
name=$(printf '%02d-%s' $((10#${previous%%-*} + 1)) "$commit")
begin_recording "$name"

echo "Writing data ..."
mkdir "$work/data"
silo=(--Quicksilver:Development:{DataDirectory="$work/data",GatewayPort="$port",SiloPort=$((port + 10)),HttpPort=$((port + 20)),RaftPort=$((port + 30))})
silo+=(--Quicksilver:Development:DashboardPort=$((port + 40)))
"$bin/quicksilver" "${silo[@]}" >"$work/log" 2>&1 &
node=$!
qs() { "$bin/qs" "$@" --gateway "127.0.0.1:$port" --timeout 60; }
for _ in $(seq 60); do
    grep -q 'Ctrl-C stops it' "$work/log" && break
    sleep 1
done
mkdir "$work/before"
tar xzf "$here/$previous/data.tar.gz" -C "$work/before" exports
mkdir "$work/data/exports"
for file in "$work"/before/exports/*.ndjson; do
    keyspace=$(basename "$file" .ndjson)
    qs keyspace create "$keyspace"
    qs import "$keyspace" "$file"
    qs put "$keyspace" written-by "$commit"
    qs put "$keyspace" passing "$commit"
    qs delete "$keyspace" passing
    qs export "$keyspace" "$work/data/exports/$keyspace.ndjson"
done
qs keyspace create gone
qs put gone key value
qs keyspace delete gone

# ReleasedFeatureTests knows these names. The large value has every byte value and numbered blocks, so that a part in the wrong place
# shows, and it still compresses well. The backup has it once in its snapshot and once in its log.
features=$work/data/features
mkdir "$features"
bytes=$(printf '\\x%02x' {0..255})
for block in $(seq 1200); do
    printf "%d$bytes$bytes$bytes$bytes" "$block"
done >"$features/large.bin"
qs keyspace create shop
qs put shop large/first --file "$features/large.bin"
qs access add checkout --read shop --write shop/cart/ >"$features/checkout.key"
qs access secret add checkout >"$features/checkout.secret"
qs put shop price "$(printf '%0100d' 1)"
qs put shop price "$(printf '%0100d' 2)"
qs backup "$features/backup"
qs guard set shop --not-empty --yes
qs put shop large/second --file "$features/large.bin"

qs flag segment shop testers --where targetingKey=ada
qs flag target shop sale --segment testers

# A bulk transaction, which is in the log of the backup too.
qs keyspace create list
qs put list k1 old
seq -f '{"key":"k%.0f","value":"new"}' 10001 >"$work/list.ndjson"
qs import list "$work/list.ndjson"

# The region has one node, which has stubs only if it is cache-only.
qs region shard set us --owners us-0 --copies 1 --cache-only
qs backup "$features/backup"

# All three have everything when they are equal; the hub is first.
for _ in $(seq 60); do
    qs verify --json >"$work/verified" && [ "$(cut -d, -f4 "$work/verified" | sort -u | wc -l)" = 1 ] && [ "$(wc -l <"$work/verified")" = 3 ] && break
    sleep 1
done
kill -TERM "$node"
wait "$node"

# Beside a sharded region all nodes hash stubs in place of values, so the hub alone has another hash.
cp -r "$work/data/hub-0" "$work/alone"
"$bin/quicksilver" --Quicksilver:{Role=hub,NodeId=hub-0,DataDirectory="$work/alone"} \
    --Quicksilver:Ports:{Gateway="$port",Silo=$((port + 10)),Http=$((port + 20))} --Quicksilver:Hub:Members=hub-0=127.0.0.1:$((port + 30)) >"$work/log" 2>&1 &
node=$!
for _ in $(seq 60); do
    grep -q 'is ready' "$work/log" && break
    sleep 1
done
qs verify --json >"$work/verified-hub" || [ -s "$work/verified-hub" ]

# A running rollout writes its state, so these are in a hub of their own, whose hash is not compared. ReleasedRolloutTests knows the names.
for keyspace in running held; do
    qs keyspace create "$keyspace"
    qs put "$keyspace" price old
    qs rollout set "$keyspace" --ring hub --ring '*' --bake 24h --quiet 1s --timed
    qs put "$keyspace.next" price new
    for _ in $(seq 60); do
        [ "$(qs get "$keyspace" price)" = new ] && break
        sleep 1
    done
done
qs rollout abort held
qs keyspace create approved
qs rollout set approved --ring hub --ring '*' --approve 1

openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=issuer -addext subjectAltName=IP:127.0.0.1 -days 36500 \
    -keyout "$features/issuer.key" -out "$work/issuer.pem" 2>/dev/null
modulus=$(openssl rsa -in "$features/issuer.key" -noout -modulus | cut -d= -f2 | basenc --base16 -d | basenc --base64url -w 0 | tr -d =)
echo "{\"keys\":[{\"kty\":\"RSA\",\"kid\":\"1\",\"e\":\"AQAB\",\"n\":\"$modulus\"}]}" >"$work/keys"
(cd "$work" && exec openssl s_server -quiet -WWW -accept "127.0.0.1:$((port + 45))" -cert issuer.pem -key "$features/issuer.key") &
qs access issuer add company https://issuer.example --audience quicksilver --ca "$work/issuer.pem" \
    --keys-url "https://127.0.0.1:$((port + 45))/keys"
qs access trust job --issuer company --claim sub=job
qs access grant job --read running --read held
for _ in $(seq 60); do
    [ -s "$work/alone/issuers/company" ] && break
    sleep 1
done
[ -s "$work/alone/issuers/company" ]
qs backup "$features/staged-backup"
kill -TERM "$node"
wait "$node"
mkdir "$features/staged"
mv "$work/alone" "$features/staged/hub-0"

mkdir "$folder"
pack data "$work/data"
head -n 1 "$work/verified" >"$folder/verified.json"
head -n 1 "$work/verified-hub" >"$folder/verified-hub.json"
./record-hub.sh "$name" killed
./record-machines.sh "$name"
echo "Added $name: $(du -sh "$folder" | cut -f 1)."
