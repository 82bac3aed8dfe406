apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: premium-ssd-v2 }
provisioner: disk.csi.azure.com
parameters: { skuName: PremiumV2_LRS, cachingMode: None }
# The disk is made in the zone of its pod.
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
