#!/usr/bin/env bash
# Measures a fleet of live tables, compared with etcd and NATS KV. Options: bench/fleet.sh --help.
set -euo pipefail
exec "$(dirname "${BASH_SOURCE[0]}")/peers.sh" fleet "$@"
