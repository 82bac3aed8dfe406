# A hub with one member in each cluster. Add this file after ../common.yaml, and then that of the cluster in this directory.
hub:
  members: 1
  spread: { hub-0: 10.10.16.10, hub-eu-0: 10.20.16.10, hub-us-0: 10.30.16.10 }
  external:
    # modules/names.bicep gives the addresses the names hub-0.quicksilver.internal and so on.
    domain: quicksilver.internal
    annotations:
      service.beta.kubernetes.io/azure-load-balancer-internal: "true"
      service.beta.kubernetes.io/azure-load-balancer-internal-subnet: gateways
nodes:
  separateMachines: true
backup:
  podLabels: { azure.workload.identity/use: "true" }
