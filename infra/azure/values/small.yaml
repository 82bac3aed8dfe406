# For one small AKS cluster, without the other files of this folder. All pods fit on one machine with 2 vCPUs, 8 GiB and four data
# disks, so that either of two machines can be drained.
hub:
  # Of three members, one of two machines would have the majority, and its loss would stop writes as well.
  members: 1
nodes:
  resources:
    requests: { cpu: 100m, memory: 1Gi }
    limits: { memory: 1Gi }
  # The change log takes up to 12 GiB. Each write waits for the hub's disk, so these are Premium SSDs.
  storage: 32Gi
  storageClass: managed-csi-premium
  nodeSelector: { kubernetes.io/os: linux }
operator:
  nodeSelector: { kubernetes.io/os: linux }
