apiVersion: v1
kind: ServiceAccount
metadata: { name: backup }
automountServiceAccountToken: false
