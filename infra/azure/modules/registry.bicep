// A container registry from which all clusters may pull.
param location string

@description('Object IDs of the identities of the kubelets, one for each cluster.')
param kubelets string[]

resource registry 'Microsoft.ContainerRegistry/registries@2023-07-01' = {
  name: 'qsimages${uniqueString(resourceGroup().id)}'
  location: location
  sku: { name: 'Standard' }
  properties: { adminUserEnabled: false }
}

// AcrPull.
var puller = subscriptionResourceId('Microsoft.Authorization/roleDefinitions', '7f951dda-4ed3-4680-a7ca-43fe172d538d')

resource mayPull 'Microsoft.Authorization/roleAssignments@2022-04-01' = [for kubelet in kubelets: {
  name: guid(registry.id, kubelet, puller)
  scope: registry
  properties: { principalId: kubelet, principalType: 'ServicePrincipal', roleDefinitionId: puller }
}]

output host string = registry.properties.loginServer
