#!/usr/bin/env bash
# Generates the pods of these manifests from infra/chart, so that there is no second copy to maintain. Needs helm and kubectl.
#   render.sh            writes the files
#   render.sh --check    only shows how they differ, and fails if they do
# The patches below keep what existing installations and overlays depend on: names, selectors, sizes and secrets.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
[[ ${1:---check} = --check ]] || { echo "usage: $0 [--check]" >&2; exit 2; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/objects" "$work/files"

helm template quicksilver ../chart --namespace quicksilver --values - >"$work/chart.yaml" <<'END'
image: { repository: quicksilver }
namePrefix: ""
nodes:
  resources: { requests: { cpu: "1", memory: 4Gi }, limits: { memory: 4Gi } }
  storage: 64Gi
  requireZones: true
  separateMachines: false
  settings: { BindAddress: 0.0.0.0 }
  env:
    - name: Quicksilver__Membership__PostgreSql
      valueFrom: { secretKeyRef: { name: membership, key: postgresql, optional: true } }
backup: { enabled: true, secret: backup, podLabels: { azure.workload.identity/use: "true" } }
dashboard: { enabled: true }
END

# The job of a restore begins as a second copy of that of the backup.
mkdir "$work/restore"
cp "$work/chart.yaml" "$work/restore/"
cat >"$work/restore/kustomization.yaml" <<'END'
resources: [chart.yaml]
patches:
  - target: { kind: CronJob }
    patch: |-
      - { op: move, from: /spec/jobTemplate/spec, path: /job }
      - { op: remove, path: /spec }
      - { op: move, from: /job, path: /spec }
      - { op: replace, path: /kind, value: Job }
      - { op: replace, path: /metadata, value: { name: restore, labels: { app.kubernetes.io/name: quicksilver-restore } } }
      - { op: replace, path: /spec/backoffLimit, value: 3 }
      - { op: replace, path: /spec/template/spec/containers/0/name, value: restore }
      - { op: replace, path: /spec/template/spec/containers/0/command, value: [/qs/qs, restore, $(BACKUP), /data/node, --accept-loss, --timeout, 2m] }
      - { op: remove, path: /spec/template/spec/containers/0/env }
      - { op: test, path: /spec/template/spec/containers/0/volumeMounts/1/name, value: secrets }
      - { op: replace, path: /spec/template/spec/containers/0/volumeMounts/1, value: { name: data, mountPath: /data } }
      - { op: test, path: /spec/template/spec/volumes/1/name, value: secrets }
      - { op: replace, path: /spec/template/spec/volumes/1, value: { name: data, persistentVolumeClaim: { claimName: data-hub-0 } } }
  - target: { labelSelector: app.kubernetes.io/name!=quicksilver-restore }
    patch: "{ $patch: delete, kind: any, metadata: { name: any } }"
END

# NODES stands for the name of a StatefulSet.
cat >"$work/kustomization.yaml" <<'END'
resources: [chart.yaml, restore]
patches:
  - target: { kind: StatefulSet, name: hub }
    patch: |-
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: { name: hub }
      spec:
        template:
          spec:
            containers:
              - name: node
                env: [{ name: Quicksilver__Role, $patch: delete }, { name: Quicksilver__Hub__Members, $patch: delete }]
            volumes: [{ name: secrets, $patch: delete }]
  - target: { kind: StatefulSet, name: hub }
    patch: |-
      - { op: replace, path: /metadata, value: { name: any } }
      - { op: remove, path: /spec/serviceName }
      - { op: remove, path: /spec/selector }
      - { op: remove, path: /spec/updateStrategy }
      - { op: remove, path: /spec/template/metadata }
      - { op: replace, path: /spec/template/spec/topologySpreadConstraints/0/labelSelector/matchLabels, value: {} }
      - { op: replace, path: /spec/template/spec/topologySpreadConstraints/1/labelSelector/matchLabels, value: {} }
      - { op: test, path: /spec/template/spec/containers/0/ports/3/name, value: raft }
      - { op: remove, path: /spec/template/spec/containers/0/ports/3 }
      - { op: remove, path: /spec/volumeClaimTemplates/0/apiVersion }
      - { op: remove, path: /spec/volumeClaimTemplates/0/kind }
  - target: { kind: CronJob }
    patch: |-
      - { op: replace, path: /metadata, value: { name: backup } }
      - { op: test, path: /spec/jobTemplate/spec/template/spec/containers/0/command/10, value: --newest }
      - { op: remove, path: /spec/jobTemplate/spec/template/spec/containers/0/command/10 }
      - op: replace
        path: /spec/jobTemplate/spec/template/spec/containers/0/env
        value:
          - { name: QUICKSILVER_GATEWAY, value: "hub-0.hub:30000,hub-1.hub:30000,hub-2.hub:30000" }
          - { name: QUICKSILVER_CERTIFICATE, value: /etc/quicksilver/backup.pem }
      - { op: test, path: /spec/jobTemplate/spec/template/spec/volumes/1/name, value: secrets }
      - op: replace
        path: /spec/jobTemplate/spec/template/spec/volumes/1
        value:
          name: secrets
          projected:
            defaultMode: 288
            sources:
              - configMap: { name: authorities }
              - secret: { name: backup-certificate, items: [{ key: tls.crt, path: backup.pem }, { key: tls.key, path: backup.key }] }
  - target: { kind: Deployment, name: dashboard }
    patch: |-
      - { op: replace, path: /metadata, value: { name: dashboard } }
      - op: replace
        path: /spec/template/spec/volumes/1/projected/sources
        value:
          - configMap: { name: authorities }
          - secret: { name: dashboard-users }
          - secret: { name: dashboard, items: [{ key: tls.crt, path: dashboard.pem }, { key: tls.key, path: dashboard.key }] }
  - target: { kind: Service, name: dashboard }
    patch: "- { op: replace, path: /metadata, value: { name: dashboard } }"
  - target: { kind: Deployment, name: operator }
    patch: |-
      - { op: replace, path: /spec/template/spec/serviceAccountName, value: NODES-operator }
      - { op: test, path: /spec/template/spec/containers/0/env/0/name, value: QUICKSILVER_OPERATOR }
      - op: replace
        path: /spec/template/spec/containers/0/env/0/value
        value: '{"name":"NODES-operator","sets":[{"name":"NODES","region":"REGION","role":"ROLE"}]}'
  - target: { kind: Role, name: operator }
    patch: |-
      - op: replace
        path: /rules
        value:
          - { apiGroups: [""], resources: [configmaps], verbs: [create] }
          - { apiGroups: [""], resources: [configmaps], verbs: [get, update], resourceNames: [NODES-operator] }
          - { apiGroups: [""], resources: [pods], verbs: [list, delete] }
          - { apiGroups: [""], resources: [pods/eviction], verbs: [create] }
          - { apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [NODES] }
  - target: { kind: RoleBinding, name: operator }
    patch: |-
      - { op: replace, path: /roleRef/name, value: NODES-operator }
      - { op: replace, path: /subjects, value: [{ kind: ServiceAccount, name: NODES-operator }] }
  - target: { name: operator }
    patch: "- { op: replace, path: /metadata, value: { name: NODES-operator } }"
END
kubectl kustomize "$work" --output "$work/objects"

# Takes a file of this directory, and the kinds and names of its objects. The image stays without a tag, as overlays expect it.
generate() {
    local file=$work/files/$1 object
    mkdir -p "${file%/*}"
    {
        echo "# Generated by infra/kubernetes/render.sh from the chart. Change it with a patch in your overlay."
        for object in "${@:2}"; do
            [ "$object" = "$2" ] || echo ---
            sed -E '/app.kubernetes.io\/instance:|imagePullPolicy:/d; s/(image: quicksilver):.*/\1/' "$work"/objects/*_"$object".yaml
        done
    } | sed "s/NODES/${nodes:-}/g; s/REGION/${region:-}/; s/ROLE/${role:-}/" >"$file"
}

generate node/statefulset.yaml statefulset_any
generate backup/cronjob.yaml cronjob_backup
generate restore/job.yaml job_restore
generate dashboard/deployment.yaml deployment_dashboard service_dashboard
operator=({serviceaccount,role,rolebinding,deployment}_nodes-operator)
nodes=eu region=eu role=replicas generate eu/operator.yaml "${operator[@]}"
nodes=ap region=ap role=owners generate sharded/owners/operator.yaml "${operator[@]}"
nodes=ap-edge region=ap role=replicas generate sharded/edges/operator.yaml "${operator[@]}"

[ $# -gt 0 ] || { cp -R "$work/files/." . && exit; }
code=0
for file in $(cd "$work/files" && find . -type f); do
    diff -u "$file" "$work/files/$file" || code=1
done
[ $code = 0 ] || echo "The chart has changed. Run infra/kubernetes/render.sh." >&2
exit $code
