// A region: network, Kubernetes cluster, and the PostgreSQL server in which its nodes find each other.
@export()
type networkType = { name: string, id: string }

param name string
param location string
param cidr string
param administrators string
@secure()
param password string

resource network 'Microsoft.Network/virtualNetworks@2024-05-01' = {
  name: name
  location: location
  properties: {
    addressSpace: { addressPrefixes: [cidr] }
    subnets: [
      { name: 'nodes', properties: { addressPrefix: cidrSubnet(cidr, 20, 0) } }
      { name: 'gateways', properties: { addressPrefix: cidrSubnet(cidr, 24, 16) } }
      {
        name: 'postgresql'
        properties: {
          addressPrefix: cidrSubnet(cidr, 24, 17)
          delegations: [{ name: 'postgresql', properties: { serviceName: 'Microsoft.DBforPostgreSQL/flexibleServers' } }]
        }
      }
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
  resource servers 'subnets' existing = { name: 'postgresql' }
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
    autoUpgradeProfile: { upgradeChannel: 'patch', nodeOSUpgradeChannel: 'NodeImage' }
    networkProfile: { networkPlugin: 'azure', networkDataplane: 'cilium', networkPolicy: 'cilium', loadBalancerSku: 'standard' }
    agentPoolProfiles: [
      {
        name: 'system'
        mode: 'System'
        count: 3
        vmSize: 'Standard_D4ds_v5'
        availabilityZones: ['1', '2', '3']
        vnetSubnetID: network::nodes.id
        podSubnetID: network::pods.id
      }
    ]
  }
  dependsOn: [mayUseNetwork]
}

resource zone 'Microsoft.Network/privateDnsZones@2024-06-01' = {
  name: '${name}.private.postgres.database.azure.com'
  location: 'global'

  resource link 'virtualNetworkLinks' = {
    name: name
    location: 'global'
    properties: { virtualNetwork: { id: network.id }, registrationEnabled: false }
  }
}

resource postgresql 'Microsoft.DBforPostgreSQL/flexibleServers@2024-08-01' = {
  name: '${name}-${uniqueString(resourceGroup().id)}'
  location: location
  sku: { name: 'Standard_B1ms', tier: 'Burstable' }
  properties: {
    version: '17'
    administratorLogin: 'quicksilver'
    administratorLoginPassword: password
    storage: { storageSizeGB: 32 }
    network: { delegatedSubnetResourceId: network::servers.id, privateDnsZoneArmResourceId: zone.id }
  }
  dependsOn: [zone::link]

  resource database 'databases' = { name: 'quicksilver' }
}

output network networkType = { name: network.name, id: network.id }
output postgresql string = postgresql.properties.fullyQualifiedDomainName
output issuer string = cluster.properties.oidcIssuerProfile.issuerURL
