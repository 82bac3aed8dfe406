# docs/kubernetes.md explains the tasks. values.schema.json refuses unknown and wrong values.
# To Helm, a key with nothing after it deletes the default. If it then reports a missing property, remove that line.

image:
  # Required.
  repository: ""
  # A tag, or a digest as sha256:HASH. The chart's appVersion by default.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# Of all objects and nodes. By default the name of the release and a hyphen. It cannot change later.
namePrefix: null

hub:
  # False for regions whose hub is in another cluster. They need upstreams and tls.credentialsSecret.
  enabled: true
  # Of this release's members, such as hub-eu. Each release of a spread hub needs its own. It cannot change later.
  name: hub
  # 1, 3 or 5. A hub can grow, and shrink from 5 to 3. With spread, the number in this release. Give five members five machines.
  # Members join or leave one at a time. Then all pods are replaced, to get the new list.
  members: 3
  # For a hub in several clusters: the pods of all 3 or 5 members, each with the fixed IP address of its Service. The same in all
  # releases, such as { store-hub-0: 10.10.16.10, store-hub-eu-0: 10.20.16.10, store-hub-us-0: 10.30.16.10 }.
  spread: {}
  # With spread or a domain, each member has a Service. Regions in other clusters reach it as POD.DOMAIN:30000, or at its address.
  external:
    domain: ""
    # ClusterIP if the clusters route each other's Service addresses.
    type: LoadBalancer
    # Use them to make the load balancers internal.
    annotations: {}
    # A map for each member, in their order, such as its fixed address. Without one, its address in spread is its loadBalancerIP.
    memberAnnotations: []
  # The hub also takes each value of `nodes`.

# By name. A region takes each value of `nodes`, and these:
#   enabled      false removes it
#   replicas     nodes with all values; 2 by default
#   owners       in place of replicas: the nodes that divide the values among them. 0 gives all values to the edges again
#   edges        with owners: nodes that only cache; 0 by default
#   edge         values of `nodes` for the edges alone, such as a smaller storage
#   shards       with owners: { copies: 2, count: 32, keyspaces: [] }
#   upstreams    gateways to replicate from, as HOST:PORT, best first; by default the members of the hub
# When a region gets owners, its replicas become edges, whose number you can lower afterwards. Shards move before an owner is removed.
regions:
  local: {}

# For the hub and all regions.
nodes:
  # No limit for CPU: a leader that is stopped for a second loses its term.
  resources:
    requests: { cpu: 250m, memory: 1Gi }
    limits: { memory: 1Gi }
  # Kubernetes refuses to change these two for existing nodes.
  storage: 16Gi
  storageClass: ""
  # A larger size than storage, to which the operator enlarges all volumes, if their storage class permits it.
  # Its status names those that have not grown yet. A new volume still starts with the size of storage.
  growTo: ""
  # Keys of docs/reference/settings.md, such as "Retention:MaxAge": 3d, and log levels, such as "Logging:LogLevel:Quicksilver": Debug.
  settings: {}
  # More environment variables, as in a container.
  env: []
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  priorityClassName: ""
  # True: a pod waits if its zone would have too many. All machines then need the label topology.kubernetes.io/zone.
  requireZones: false
  # For hub members and owners. true: each waits for a machine of its own. false: they share machines if there are too few.
  # auto: as false until each has had its own machine, and then as true. The operator warns while they share a machine, also if
  # two were replaced together and took the same one. Only true is a guarantee, and it makes an autoscaler add machines.
  separateMachines: auto
  # How long a replaced pod must be ready before the next one stops: at least as long as the cluster caches DNS answers.
  minReadySeconds: 30

tls:
  # True lets other clusters join with credentials: the hub members get the key of the authority, and their Services open port 8080.
  # Off by default. Once it is on, Helm turns it off only for an explicit false.
  hubSigns: null
  # For a release of one region without a hub: a Secret with the credentials of the principal region.NAME, in place of an authority.
  # Its upstreams must be the hub members.
  credentialsSecret: ""
  # The name in all certificates. By default that of the authority, or of the release. It cannot change later.
  cluster: ""
  # Your own authority: a Secret with tls.crt and tls.key, and the root as ca.crt if it is an intermediate one.
  # Without it and without certManager, an authority is generated.
  authoritySecret: ""
  # An intermediate authority from cert-manager, such as { issuerRef: { kind: ClusterIssuer, name: company } }.
  certManager: {}
  # More authorities in PEM, while one replaces another.
  alsoTrust: ""
  # Certificates are renewed after half of this time.
  days: 90
  # More names by which HTTP clients reach the nodes.
  hosts: []
  # Each gets a certificate in the Secret PREFIX-NAME-certificate, with the rights that 'qs access add NAME' gives it.
  # "admin" always exists, and has all rights.
  # Mount the Secret with defaultMode: 0440 and an fsGroup.
  applications: []

backup:
  # Runs the CronJob. It reads the hub members of this release; without a hub, the first region by name that has all keyspaces and
  # no shards. A restore does not need it. Off by default. Once it is on, Helm turns it off only for an explicit false.
  enabled: null
  # s3://BUCKET/PREFIX, the URL of an Azure container, or a directory below /backup. Each release needs its own.
  url: ""
  # A Secret whose keys become environment variables: the credentials, and BACKUP if the URL is secret.
  secret: ""
  # A PersistentVolumeClaim that is mounted at /backup. All machines must be able to mount it.
  volumeClaim: ""
  schedule: "17 * * * *"
  # When a second CronJob reads the whole backup with qs backup verify, such as "47 3 * * *". It needs enabled: true.
  verifySchedule: ""
  fullEvery: 7d
  keep: 30d
  # A job ends after this time, such as 90m or 2d. It must be enough for a full backup.
  deadline: 3d
  # For a workload identity, in place of the Secret. AKS also needs azure.workload.identity/use: "true" in podLabels.
  serviceAccountAnnotations: {}
  podLabels: {}
  resources:
    requests: { cpu: 100m, memory: 512Mi }
    limits: { memory: 512Mi }

restore:
  # A new name replaces the data of the hub with the backup, once. After a failure, choose another name.
  # An empty name cancels a restore that is still verifying or copying. Empty it afterwards: only the operator's ConfigMap remembers it.
  name: ""
  # By default the place of the backup.
  url: ""
  # A revision or a time; by default the end of the backup.
  at: ""
  # Makes another cluster, for a drill or for staging. Use it with a new release, whose backup is off or has its own url.
  copy: false
  # Restores even if a running node has writes that the backup lacks. Those writes are lost, including revocations and kill switches.
  acceptLoss: false

# Lets pods use the tokens of their service accounts. This cluster becomes the issuer k8s-hub, or k8s-REGION by its first region.
workloadIdentity: false
# Where nodes fetch the keys of that issuer. By default at the API server, and on EKS at the issuer's public URL.
workloadIdentityKeysUrl: ""

dashboard:
  enabled: false
  # A sign-in is valid at all of them.
  replicas: 1
  # For the options --issuer and --client-id: a Secret with the key "client-secret".
  clientSecret: ""
  # A Secret with the key "users". By default one with the user "admin" is generated.
  usersSecret: ""
  # Such as [--write]. Without that option the dashboard only reads. The operator gives the dashboard's principal the rights that
  # these options need, and removes none.
  options: []
  # More names by which browsers reach it.
  hosts: []
  resources:
    requests: { cpu: 50m, memory: 256Mi }
    limits: { memory: 256Mi }

# Both need the Prometheus Operator. Set their labels to those that your Prometheus selects.
podMonitor:
  enabled: false
  # True: for Azure's managed Prometheus in place of the Prometheus Operator. Its collector may then read the Secrets of the
  # namespace. Its alerts come from infra/azure/alerts.bicep, and not from prometheusRule.
  azure: false
  labels: {}
  interval: 30s
  # A Secret with a static secret as the key "token". Without it, Prometheus gets a certificate.
  tokenSecret: ""
prometheusRule:
  enabled: false
  labels: {}
  # Names of alerts to leave out, such as QuicksilverBackupOld if another cluster takes the backups.
  without: []

# Only the gateway and HTTP ports, and the Raft port of a spread hub, are open to others than the nodes.
networkPolicy:
  enabled: true

# For all pods, for example to keep them out of a service mesh.
podLabels: {}
podAnnotations: {}

# True leaves runAsUser, runAsGroup and fsGroup out of podSecurityContext, so that OpenShift chooses them.
openShift: false
# For all pods.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 64198
  runAsGroup: 64198
  fsGroup: 64198
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }

clusterDomain: cluster.local

# Its nodeSelector and tolerations are also those of the dashboard and the test. Jobs of backup and restore run where the hub may.
operator:
  resources:
    requests: { cpu: 50m, memory: 256Mi }
    limits: { memory: 384Mi }
  nodeSelector: {}
  tolerations: []
