apiVersion: v2
name: quicksilver
description: A replicated key-value store for data that is written centrally and read everywhere
type: application
version: 0.8.0
appVersion: "0.8.0"
kubeVersion: ">=1.27.0-0"
keywords: [key-value, configuration, feature-flags, raft]
annotations:
  licenses: Apache-2.0
