# Values of the chart for every cluster of main.bicep. Add the file of the cluster after this one.
# The private DNS zone and the identity of the backup have the names without a prefix, in the namespace quicksilver.
namePrefix: ""
regions:
  local: { enabled: false }
nodes:
  resources:
    requests: { cpu: "1", memory: 4Gi }
    limits: { memory: 4Gi }
  storage: 64Gi
  storageClass: premium-ssd-v2
  requireZones: true
  nodeSelector: { kubernetes.azure.com/agentpool: quicksilver }
operator:
  nodeSelector: { kubernetes.azure.com/agentpool: quicksilver }
