// One Kubernetes cluster for each region, the hub in the first. They reach each other by private addresses only.
targetScope = 'subscription'

type regionType = {
  @description('As in the files of infra/azure/values.')
  name: string
  location: string
  @description('A /16 that no other region has.')
  cidr: string
}

@description('The first one is the hub and needs three zones. infra/azure/values/hub.yaml has addresses of its network.')
param regions regionType[] = [
  { name: 'hub', location: 'westeurope', cidr: '10.10.0.0/16' }
  { name: 'eu', location: 'northeurope', cidr: '10.20.0.0/16' }
  { name: 'us', location: 'eastus2', cidr: '10.30.0.0/16' }
]

param prefix string = 'quicksilver'

@description('Object ID of the Entra group that may administer the Kubernetes clusters.')
param administrators string

@description('Machines for the pods of Quicksilver in each cluster: at least one for each member of the hub.')
@minValue(3)
param machines int = 3

param machineSize string = 'Standard_D4ds_v5'

@description('Only for a deployment that has PostgreSQL servers: their password. Without it none is created, changed or deleted.')
@secure()
@minLength(16)
param password string?

resource groups 'Microsoft.Resources/resourceGroups@2024-03-01' = [for r in regions: {
  name: '${prefix}-${r.name}'
  location: r.location
}]

module region 'modules/region.bicep' = [for (r, i) in regions: {
  name: 'region-${r.name}'
  scope: groups[i]
  params: {
    name: '${prefix}-${r.name}'
    location: r.location
    cidr: r.cidr
    administrators: administrators
    machines: machines
    machineSize: machineSize
    password: password
  }
}]

// Regions pull from the hub, so each network is a neighbour of the hub's. For one that pulls from another region, add that pair.
module toRegion 'modules/peering.bicep' = [for i in range(1, length(regions) - 1): {
  name: 'peer-hub-${regions[i].name}'
  scope: groups[0]
  params: { from: region[0].outputs.network, to: region[i].outputs.network }
}]

module toHub 'modules/peering.bicep' = [for i in range(1, length(regions) - 1): {
  name: 'peer-${regions[i].name}-hub'
  scope: groups[i]
  params: { from: region[i].outputs.network, to: region[0].outputs.network }
}]

module names 'modules/names.bicep' = {
  name: 'names'
  scope: groups[0]
  params: {
    cidr: regions[0].cidr
    networks: [for (r, i) in regions: region[i].outputs.network]
  }
}

module backups 'modules/backup.bicep' = {
  name: 'backup'
  scope: groups[0]
  params: { name: '${prefix}-backup', location: regions[0].location, issuer: region[0].outputs.issuer }
}

module images 'modules/registry.bicep' = {
  name: 'registry'
  scope: groups[0]
  params: {
    location: regions[0].location
    kubelets: [for (r, i) in regions: region[i].outputs.kubelet]
  }
}

output registry string = images.outputs.host
output backup object = { url: backups.outputs.url, clientId: backups.outputs.clientId }

@description('The hosts are empty without a password.')
output postgresql array = [for (r, i) in regions: { region: r.name, host: region[i].outputs.postgresql }]
