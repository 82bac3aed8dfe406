#!/usr/bin/env bash
# Verifies the backup, and only then deletes the volumes of the hub and restores it. Run it again if it was interrupted.
#   restore.sh OVERLAY --accept-loss [--skip-verify] [OPTIONS OF KUBECTL]     OVERLAY is yours of this directory; the default namespace is quicksilver
set -euo pipefail

fail() {
    echo "$1" >&2
    exit "${2:-1}"
}

[ -d "${1:-}" ] || fail "usage: $0 OVERLAY --accept-loss [--skip-verify] [--context NAME] [--namespace NAME] [other options of kubectl]" 2
overlay=$1 verify=yes confirmed='' options=()
for option in "${@:2}"; do
    case $option in
        --skip-verify) verify= ;;
        --accept-loss) confirmed=yes ;;
        *) options+=("$option") ;;
    esac
done

# The jobs have no certificate, so they cannot ask the nodes whether the backup has all writes.
[ -n "$confirmed" ] || fail "This deletes the volumes of the hub, and drops all writes that the backup lacks, including revocations. \
Stop the writers, run the backup job once more, and then add --accept-loss" 2

# Of two values for one option, kubectl takes the later one.
kube() { kubectl --namespace quicksilver ${options[@]+"${options[@]}"} "$@"; }
edit() { kube patch --local -f - -o yaml --type "$1" -p "$2" <<<"$3"; }
delete_jobs() { kube delete job restore-verify restore --ignore-not-found --cascade=foreground; }

# Runs a job, prints its log, and succeeds if the job does. A pod that cannot start fails at the job's deadline.
run() {
    local conditions
    kube create -f - <<<"$2" || return 1
    until conditions=$(kube get job "$1" -o 'jsonpath={.status.conditions[?(@.status=="True")].type}') &&
        [[ $conditions =~ Complete|Failed ]]; do
        sleep 1
    done
    kube logs -l "job-name=$1" --tail=20 || true
    [[ $conditions =~ Complete ]]
}

objects=$(kubectl kustomize "$overlay")
job=$(kube create --dry-run=client -l app.kubernetes.io/name=quicksilver-restore -f - -o yaml <<<"$objects")
volume=$(kube get statefulset hub -o 'jsonpath={.spec.volumeClaimTemplates[0].spec}')

# Not the replicas, which are 0 after an interruption.
members=$(kube get statefulset hub -o 'jsonpath={.spec.template.spec.containers[0].env[?(@.name=="Quicksilver__Hub__Members")].value}')
claims=()
for member in ${members//,/ }; do claims+=("data-${member%%=*}"); done
[ ${#claims[@]} -gt 0 ] || fail "statefulset/hub has no Quicksilver__Hub__Members. Apply the manifests of infra/kubernetes/hub first."

kube apply -l 'app.kubernetes.io/name!=quicksilver-restore' -f - <<<"$objects"
delete_jobs

# The same pod, with the credentials and the backup of the restore, but without the live volume.
if [ -n "$verify" ]; then
    container=/spec/template/spec/containers/0 exact=
    ! grep -qx -- ' *- --exact' <<<"$job" || exact=", --exact"
    check=$(edit json "
- { op: test, path: $container/command/1, value: restore }
- { op: add, path: $container/args, value: [--timeout, 2m$exact] }
- { op: copy, from: $container/command/2, path: $container/args/0 }
- { op: replace, path: $container/command, value: [/qs/qs, backup, verify] }
- { op: replace, path: /spec/backoffLimit, value: 0 }
- { op: replace, path: /metadata/name, value: restore-verify }" "$job")
    check=$(edit strategic '{"spec":{"template":{"spec":{"volumes":[{"name":"data","persistentVolumeClaim":null,"emptyDir":{}}]}}}}' "$check")
    run restore-verify "$check" || fail "The backup could not be verified. The hub is unchanged."
fi

kube scale statefulset hub --replicas=0
kube delete persistentvolumeclaim --ignore-not-found "${claims[@]}"

# The StatefulSet takes a claim with this name as that of hub-0.
kube create -f - <<<"{\"apiVersion\":\"v1\",\"kind\":\"PersistentVolumeClaim\",\"metadata\":{\"name\":\"data-hub-0\"},\"spec\":$volume}"
run restore "$job" || fail "The restore has failed, and the hub stays stopped. Correct the cause, and run this again."
delete_jobs
kube scale statefulset hub --replicas=${#claims[@]}
