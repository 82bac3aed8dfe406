// Names of the hub's members in all networks: hub-0.quicksilver.internal and so on.
import { networkType } from 'region.bicep'

@description('Of the first region.')
param cidr string
@description('The other regions that have a member.')
param others { name: string, cidr: string }[]
param networks networkType[]

resource zone 'Microsoft.Network/privateDnsZones@2024-06-01' = {
  name: 'quicksilver.internal'
  location: 'global'
}

// The addresses are also in infra/azure/values/hub.yaml.
resource member 'Microsoft.Network/privateDnsZones/A@2024-06-01' = [for i in range(0, 3): {
  parent: zone
  name: 'hub-${i}'
  properties: {
    ttl: 300
    aRecords: [{ ipv4Address: cidrHost(cidrSubnet(cidr, 24, 16), 9 + i) }]
  }
}]

// These addresses are also in infra/azure/values/spread.
resource otherMember 'Microsoft.Network/privateDnsZones/A@2024-06-01' = [for other in others: {
  parent: zone
  name: 'hub-${other.name}-0'
  properties: {
    ttl: 300
    aRecords: [{ ipv4Address: cidrHost(cidrSubnet(other.cidr, 24, 16), 9) }]
  }
}]

resource link 'Microsoft.Network/privateDnsZones/virtualNetworkLinks@2024-06-01' = [for network in networks: {
  parent: zone
  name: network.name
  location: 'global'
  properties: { virtualNetwork: { id: network.id }, registrationEnabled: false }
}]
