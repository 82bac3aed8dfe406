// A container registry from which all clusters may pull.
param location string

@description('Other locations that get a copy. While the home region is down, they serve logins, pulls and pushes.')
param replicas string[]

@description('Object IDs of the identities of the kubelets, one for each cluster.')
param kubelets string[]

resource registry 'Microsoft.ContainerRegistry/registries@2023-07-01' = {
  name: 'qsimages${uniqueString(resourceGroup().id)}'
  location: location
  sku: { name: empty(replicas) ? 'Standard' : 'Premium' }
  properties: { adminUserEnabled: false }
}

@batchSize(1)
resource copies 'Microsoft.ContainerRegistry/registries/replications@2023-07-01' = [for replica in replicas: {
  parent: registry
  name: replace(replica, ' ', '')
  location: replica
  properties: { regionEndpointEnabled: true }
}]

// AcrPull.
var puller = subscriptionResourceId('Microsoft.Authorization/roleDefinitions', '7f951dda-4ed3-4680-a7ca-43fe172d538d')

resource mayPull 'Microsoft.Authorization/roleAssignments@2022-04-01' = [for kubelet in kubelets: {
  name: guid(registry.id, kubelet, puller)
  scope: registry
  properties: { principalId: kubelet, principalType: 'ServicePrincipal', roleDefinitionId: puller }
}]

output host string = registry.properties.loginServer
