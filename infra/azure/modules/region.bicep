// A region: network and Kubernetes cluster.
@export()
type networkType = { name: string, id: string }

param name string
param location string
param cidr string
param zones string[]
param administrators string
param machines int
param machineSize string
param systemMachines int
param systemMachineSize string
param upgradeChannel string
param surgeInEachZone bool
@description('The day of the week on which AKS replaces machines. If it is empty, the windows of the cluster stay as they are.')
param maintenanceDay string

resource network 'Microsoft.Network/virtualNetworks@2024-05-01' = {
  name: name
  location: location
  properties: {
    addressSpace: { addressPrefixes: [cidr] }
    subnets: [
      { name: 'nodes', properties: { addressPrefix: cidrSubnet(cidr, 20, 0) } }
      { name: 'gateways', properties: { addressPrefix: cidrSubnet(cidr, 24, 16) } }
      {
        // Pods have addresses of the network, so nodes of other regions can reach a hub member directly.
        name: 'pods'
        properties: {
          addressPrefix: cidrSubnet(cidr, 18, 1)
          delegations: [{ name: 'aks', properties: { serviceName: 'Microsoft.ContainerService/managedClusters' } }]
        }
      }
    ]
  }

  resource nodes 'subnets' existing = { name: 'nodes' }
  resource pods 'subnets' existing = { name: 'pods' }
}

resource identity 'Microsoft.ManagedIdentity/userAssignedIdentities@2023-01-31' = {
  name: name
  location: location
}

// Network Contributor: Kubernetes makes the load balancer of the hub's gateways in the network.
var networkContributor = subscriptionResourceId('Microsoft.Authorization/roleDefinitions', '4d97b98b-1d4f-4787-a291-c67834d212e7')

resource mayUseNetwork 'Microsoft.Authorization/roleAssignments@2022-04-01' = {
  name: guid(network.id, identity.id, networkContributor)
  scope: network
  properties: { principalId: identity.properties.principalId, principalType: 'ServicePrincipal', roleDefinitionId: networkContributor }
}

resource cluster 'Microsoft.ContainerService/managedClusters@2025-01-01' = {
  name: name
  location: location
  sku: { name: 'Base', tier: 'Standard' }
  identity: { type: 'UserAssigned', userAssignedIdentities: { '${identity.id}': {} } }
  properties: {
    dnsPrefix: name
    disableLocalAccounts: true
    aadProfile: { managed: true, adminGroupObjectIDs: [administrators] }
    oidcIssuerProfile: { enabled: true }
    securityProfile: { workloadIdentity: { enabled: true } }
    autoUpgradeProfile: { upgradeChannel: upgradeChannel, nodeOSUpgradeChannel: 'NodeImage' }
    // Only a standard load balancer can be reached through a peering between regions.
    networkProfile: { networkPlugin: 'azure', networkDataplane: 'cilium', networkPolicy: 'cilium', loadBalancerSku: 'standard' }
    agentPoolProfiles: [
      {
        name: 'system'
        mode: 'System'
        count: systemMachines
        vmSize: systemMachineSize
        availabilityZones: zones
        vnetSubnetID: network::nodes.id
        podSubnetID: network::pods.id
      }
    ]
  }
  dependsOn: [mayUseNetwork]
}

// The files of infra/azure/values select this pool. The system pool is left to DNS and the other pods of Kubernetes.
resource pool 'Microsoft.ContainerService/managedClusters/agentPools@2025-01-01' = {
  parent: cluster
  name: 'quicksilver'
  properties: {
    mode: 'User'
    count: machines
    vmSize: machineSize
    availabilityZones: zones
    vnetSubnetID: network::nodes.id
    podSubnetID: network::pods.id
    ...(surgeInEachZone ? { upgradeSettings: { maxSurge: string(length(zones)) } } : {})
  }
}

var schedules = ['aksManagedAutoUpgradeSchedule', 'aksManagedNodeOSUpgradeSchedule']

@batchSize(1)
resource windows 'Microsoft.ContainerService/managedClusters/maintenanceConfigurations@2025-01-01' = [
  for schedule in schedules: if (!empty(maintenanceDay)) {
    parent: cluster
    name: schedule
    properties: {
      maintenanceWindow: {
        schedule: { weekly: { dayOfWeek: maintenanceDay, intervalWeeks: 1 } }
        startTime: '01:00'
        utcOffset: '+00:00'
        durationHours: 6
      }
    }
    dependsOn: [pool]
  }
]

output network networkType = { name: network.name, id: network.id }
output kubelet string = cluster.properties.identityProfile.kubeletidentity.objectId
output issuer string = cluster.properties.oidcIssuerProfile.issuerURL
