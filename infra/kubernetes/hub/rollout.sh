#!/usr/bin/env bash
# Replaces the outdated pods of the hub one at a time, and waits until all members are ready. Run it after each kubectl apply, and again if it was interrupted.
#   rollout.sh [--timeout SECONDS] [OPTIONS OF KUBECTL]     by default 1800 s in all, and the namespace quicksilver
set -euo pipefail

fail() {
    echo "$1" >&2
    exit "${2:-1}"
}

timeout=1800 options=()
while [ $# -gt 0 ]; do
    case $1 in
        --timeout) timeout=${2:-} && shift $(($# > 1)) ;;
        --timeout=*) timeout=${1#*=} ;;
        -h | --help) timeout= ;;
        *) options+=("$1") ;;
    esac
    shift
done
[[ $timeout =~ ^[1-9][0-9]*$ ]] || fail "usage: $0 [--timeout SECONDS] [--context NAME] [--namespace NAME] [other options of kubectl]" 2

# Of two values for one option, kubectl takes the later one.
kube() { kubectl --namespace quicksilver --request-timeout 30s ${options[@]+"${options[@]}"} "$@"; }

status=""
show() {
    [ "$1" = "$status" ] || echo "$1"
    status=$1
}

# Reads the state, and evicts at most one pod. Succeeds if the rollout is complete.
seen="" since=0
step() {
    local set pods namespace replicas min_ready revision generation observed
    # A command that failed must not count as an empty answer: set -e does not apply in the condition of a loop.
    if ! set=$(kube get statefulset hub -o 'jsonpath={.metadata.namespace},{.spec.replicas},{.spec.minReadySeconds},{.status.updateRevision},{.metadata.generation},{.status.observedGeneration}') ||
        ! pods=$(kube get pods -l statefulset.kubernetes.io/pod-name -o 'jsonpath={range .items[*]}{.metadata.name},{.metadata.uid},{.metadata.labels.controller-revision-hash},{.metadata.deletionTimestamp},{.status.conditions[?(@.type=="Ready")].status},{.status.conditions[?(@.type=="Ready")].lastTransitionTime}{"\n"}{end}'); then
        show "Waiting for the API server"
        return 1
    fi

    IFS=, read -r namespace replicas min_ready revision generation observed <<<"$set"
    if [ "$generation" != "$observed" ]; then
        show "Waiting for Kubernetes to process the change of statefulset/hub"
        return 1
    fi

    # The next pod is an outdated one that is not ready, or a bad image could not be rolled back. Otherwise it is the last outdated one.
    local i uid hash deleted ready changed next="" next_uid="" next_is_down="" updated=0 down=() up=()
    for ((i = 0; i < replicas; i++)); do
        IFS=, read -r _ uid hash deleted ready changed <<<"$(grep "^hub-$i," <<<"$pods")"
        if [ -z "$uid" ] || [ -n "$deleted" ]; then
            down+=("hub-$i")
            continue
        fi

        if [ "$hash" = "$revision" ]; then
            updated=$((updated + 1))
        elif [ -z "$next_is_down" ]; then
            next=hub-$i next_uid=$uid
            [ "$ready" = True ] || { next_is_down=yes && continue; }
        fi

        if [ "$ready" = True ]; then up+=("$uid $changed"); else down+=("hub-$i"); fi
    done

    # Invariant: a pod is evicted only if all other members have been ready for minReadySeconds. That is timed here, since the clocks of nodes may differ.
    local progress="$updated of $replicas updated"
    [ "${up[*]:-}" = "$seen" ] || seen=${up[*]:-} since=$SECONDS
    if [ ${#down[@]} -gt 0 ]; then
        show "$progress: waiting for ${down[*]} to be ready"
        return 1
    elif [ $((SECONDS - since)) -le "${min_ready:-0}" ]; then
        show "$progress: waiting for the members to stay ready for ${min_ready:-0} s"
        return 1
    elif [ -z "$next" ]; then
        show "$progress: all members are ready"
        return 0
    fi

    # The API server checks the disruption budget atomically, so a drain or a second rollout cannot take another member at the same time.
    # The UID protects a pod that has replaced this one meanwhile.
    local answer
    if answer=$(kube create --raw "/api/v1/namespaces/$namespace/pods/$next/eviction" -f - 2>&1 \
        <<<"{\"apiVersion\":\"policy/v1\",\"kind\":\"Eviction\",\"metadata\":{\"name\":\"$next\"},\"deleteOptions\":{\"preconditions\":{\"uid\":\"$next_uid\"}}}"); then
        show "$progress: evicted $next"
    else
        show "$progress: waiting to evict $next: $answer"
    fi
    return 1
}

strategy=$(kube get statefulset hub -o 'jsonpath={.spec.updateStrategy.type}')
[ "$strategy" = OnDelete ] || fail "statefulset/hub has the update strategy $strategy, not OnDelete. Apply the manifests of infra/kubernetes/hub first."
budget=$(kube get poddisruptionbudget hub --ignore-not-found -o 'jsonpath={.spec.maxUnavailable}')
[ "$budget" = 1 ] || fail "poddisruptionbudget/hub must have maxUnavailable 1, and has ${budget:-none}. Apply the manifests of infra/kubernetes/hub first."

until step; do
    [ "$SECONDS" -lt "$timeout" ] || fail "Timed out after $timeout s ($status). Run this again to continue."
    sleep 1
done
