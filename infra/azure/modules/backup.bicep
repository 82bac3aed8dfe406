// Storage for backups, and the identity that the jobs for backup and restore have there.
param name string
param location string

@description('Whether the copy in the paired region can be read without a failover of the account.')
param readableCopy bool

@description('OIDC issuers of the Kubernetes clusters in which the jobs may run.')
param issuers string[]

resource storage 'Microsoft.Storage/storageAccounts@2024-01-01' = {
  name: 'qsbackup${uniqueString(resourceGroup().id)}'
  location: location
  kind: 'StorageV2'
  sku: { name: readableCopy ? 'Standard_RAGRS' : 'Standard_GRS' }
  properties: { minimumTlsVersion: 'TLS1_2', allowBlobPublicAccess: false, allowSharedKeyAccess: false }

  resource blobs 'blobServices' = {
    name: 'default'
    // The jobs may delete files, so deletions can be undone.
    properties: { deleteRetentionPolicy: { enabled: true, days: 7 } }

    resource container 'containers' = { name: 'backups' }
  }
}

resource identity 'Microsoft.ManagedIdentity/userAssignedIdentities@2023-01-31' = {
  name: name
  location: location
}

// Azure rejects concurrent changes to the credentials of one identity.
@batchSize(1)
resource jobs 'Microsoft.ManagedIdentity/userAssignedIdentities/federatedIdentityCredentials@2023-01-31' = [for (issuer, i) in issuers: {
  parent: identity
  name: i == 0 ? 'kubernetes' : 'kubernetes-${i}'
  properties: { issuer: issuer, subject: 'system:serviceaccount:quicksilver:backup', audiences: ['api://AzureADTokenExchange'] }
}]

// Storage Blob Data Contributor.
var blobContributor = subscriptionResourceId('Microsoft.Authorization/roleDefinitions', 'ba92f5b4-2d11-453d-a403-e96b0029c9fe')

resource mayUseBackups 'Microsoft.Authorization/roleAssignments@2022-04-01' = {
  name: guid(storage::blobs::container.id, identity.id, blobContributor)
  scope: storage::blobs::container
  properties: { principalId: identity.properties.principalId, principalType: 'ServicePrincipal', roleDefinitionId: blobContributor }
}

output url string = '${storage.properties.primaryEndpoints.blob}${storage::blobs::container.name}'
output clientId string = identity.properties.clientId
