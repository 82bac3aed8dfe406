#!/usr/bin/env bash
# Measures HTTPS gets with the token of an outside issuer, compared with those with a token of credentials, at a published hub of one.
#   bench/tokens.sh [--no-build]     PAIRS: runs of one second for each token, by default 20. Needs wrk, npm and openssl.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 LC_ALL=C
artifacts=$PWD/artifacts
if [ "${1:-}" != --no-build ]; then
    dotnet build src/Cli -c Release --nologo -v quiet -clp:ErrorsOnly >&2
    dotnet publish src/Silo -c Release --nologo -v quiet -clp:ErrorsOnly -p:PublishReadyToRun=true -o artifacts/peers/node >&2
fi

directory="$(mktemp -d /tmp/quicksilver-bench-XXXXXX)"
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$directory"' EXIT
cd "$directory"
export QUICKSILVER_GATEWAY=127.0.0.1:21120
qs() { "$artifacts/bin/Quicksilver.Cli/release/qs" "$@" --timeout 60; }

npm install --silent --no-audit --no-fund --ignore-scripts --prefix . oauth2-mock-server@9.4.0
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost -keyout idp.key -out idp.pem 2>/dev/null
node_modules/.bin/oauth2-mock-server -a 127.0.0.1 -p 21124 -c idp.pem -k idp.key >idp.log 2>&1 &
for command in "init bench" "node hub-0 --region hub" "application admin"; do
    qs certificates $command --directory . >/dev/null
done
"$artifacts/peers/node/Quicksilver.Orleans.Silo" --Quicksilver:{Role=hub,NodeId=hub-0,DataDirectory=data,Hub:Members=hub-0=127.0.0.1:21123} \
    --Quicksilver:Ports:{Gateway=21120,Http=21121,Silo=21122} --Quicksilver:Security:Certificate="$directory/hub-0.pem" >node.log 2>&1 &

export QUICKSILVER_CERTIFICATE=admin.pem
for command in "keyspace create flags" "put flags key value" "access issuer add idp https://localhost:21124 --audience qs --ca idp.pem" \
    "access trust pod --issuer idp --claim scope=read" "access grant pod --read flags"; do
    qs $command >/dev/null
done
qs access add app --read flags --output app.key >/dev/null
own=$(qs access token app.key)
outside=$(curl -fsS --cacert idp.pem -d 'grant_type=client_credentials&scope=read&aud=qs' https://localhost:21124/token | cut -d '"' -f 4)

# gets TOKEN SECONDS: per second. Fails if a get did.
gets() {
    wrk --threads 1 --connections 64 --duration "$2s" --header "Authorization: Bearer $1" https://127.0.0.1:21121/v1/flags/key |
        awk '/Non-2xx/ { print >"/dev/stderr"; exit 1 } /^Requests\/sec/ { print $2 }'
}

# Until the node has compiled its code for good.
{ gets "$own" 10 && gets "$outside" 10; } >/dev/null
for _ in $(seq "${PAIRS:-20}"); do
    gets "$outside" 1 >>outside.rates
    gets "$own" 1 >>own.rates
done
paste outside.rates own.rates | awk '{ print $1 / $2, $2 }' | sort -n | awk -v lengths="${#outside} and ${#own}" '
    { r[NR] = $1; rate += $2 }
    END { printf "Gets, outside token to own: %.2f (quartiles %.2f and %.2f) of %d/s; tokens of %s bytes\n", r[int((NR + 1) / 2)],
        r[int(NR / 4) + 1], r[NR - int(NR / 4)], rate / NR, lengths }'
