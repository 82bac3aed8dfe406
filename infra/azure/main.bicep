// One Kubernetes cluster for each region. They reach each other by private addresses only.
// Invariant: the defaults give an existing deployment the resources that it has. A new one starts from regions.bicepparam.
targetScope = 'subscription'

type regionType = {
  @description('As in the files of infra/azure/values.')
  name: string
  location: string
  @description('A /16 that no other region has.')
  cidr: string
  @description('The zones in which the subscription may use the sizes of the machines: 1, 2 and 3 by default. They cannot change later.')
  zones: string[]?
}

@description('The hub is in the first one, or spread over the first three. infra/azure/values has addresses of their networks.')
param regions regionType[] = [
  { name: 'hub', location: 'westeurope', cidr: '10.10.0.0/16' }
  { name: 'eu', location: 'northeurope', cidr: '10.20.0.0/16' }
  { name: 'us', location: 'eastus2', cidr: '10.30.0.0/16' }
]

@description('For a hub in three regions: peers all networks, replicates the registry, staggers maintenance, and backs up to the second.')
param spread bool = false

param prefix string = 'quicksilver'

@description('Object ID of the Entra group that may administer the Kubernetes clusters.')
param administrators string

@description('Machines for the pods of Quicksilver in each cluster: at least one for each hub member there.')
@minValue(3)
param machines int = 3

param machineSize string = 'Standard_D4ds_v5'

@description('Machines for the pods of Kubernetes in each cluster.')
@minValue(2)
param systemMachines int = 3

@description('AKS requires 4 vCPUs, and a series other than B.')
param systemMachineSize string = 'Standard_D4ds_v5'

@description('With patch, you must raise the minor version of Kubernetes yourself before its support ends. With stable, AKS does.')
param upgradeChannel 'patch' | 'stable' = 'patch'

@description('An upgrade adds a machine for Quicksilver in each zone, and not one in all: a disk cannot leave its zone. Needs more quota.')
param surgeInEachZone bool = false

resource groups 'Microsoft.Resources/resourceGroups@2024-03-01' = [for r in regions: {
  name: '${prefix}-${r.name}'
  location: r.location
}]

// A disruption budget counts only the pods of its cluster. The day in between is for an upgrade that outlasts its window.
var maintenanceDays = ['Monday', 'Wednesday', 'Friday']

module region 'modules/region.bicep' = [for (r, i) in regions: {
  name: 'region-${r.name}'
  scope: groups[i]
  params: {
    name: '${prefix}-${r.name}'
    location: r.location
    cidr: r.cidr
    zones: r.?zones ?? ['1', '2', '3']
    administrators: administrators
    machines: machines
    machineSize: machineSize
    systemMachines: systemMachines
    systemMachineSize: systemMachineSize
    upgradeChannel: upgradeChannel
    surgeInEachZone: surgeInEachZone
    maintenanceDay: spread ? maintenanceDays[i % length(maintenanceDays)] : ''
  }
}]

// Peering is not transitive. Without spread, regions only need to reach the first network.
var indexes = range(0, length(regions))
var pairs = flatten(map(indexes, from => map(indexes, to => { from: from, to: to })))
var peers = filter(pairs, pair => pair.from != pair.to && (spread || pair.from == 0 || pair.to == 0))

// Azure rejects a peering while another one updates either network.
@batchSize(1)
module peering 'modules/peering.bicep' = [for pair in peers: {
  name: 'peer-${regions[pair.from].name}-${regions[pair.to].name}'
  scope: groups[pair.from]
  params: { from: region[pair.from].outputs.network, to: region[pair.to].outputs.network }
}]

// The zone is global: its names resolve while the region of its resource group is down.
module names 'modules/names.bicep' = {
  name: 'names'
  scope: groups[0]
  params: {
    cidr: regions[0].cidr
    others: spread ? map(skip(take(regions, 3), 1), r => { name: r.name, cidr: r.cidr }) : []
    networks: [for (r, i) in regions: region[i].outputs.network]
  }
}

// A deployment deletes nothing, so one that gets spread later keeps its first account, with the backups in it.
var backupRegion = spread ? 1 : 0

module backups 'modules/backup.bicep' = {
  name: 'backup'
  scope: groups[backupRegion]
  params: {
    name: '${prefix}-backup'
    location: regions[backupRegion].location
    readableCopy: spread
    issuers: [for i in range(0, spread ? min(length(regions), 3) : 1): region[i].outputs.issuer]
  }
}

module images 'modules/registry.bicep' = {
  name: 'registry'
  scope: groups[0]
  params: {
    location: regions[0].location
    replicas: spread ? filter(union(map(regions, r => r.location), []), location => location != regions[0].location) : []
    kubelets: [for (r, i) in regions: region[i].outputs.kubelet]
  }
}

output registry string = images.outputs.host
output backup object = { url: backups.outputs.url, clientId: backups.outputs.clientId }
