hub: { enabled: false }
# A copy of the Secret in the cluster of the hub.
tls: { authoritySecret: authority }
regions:
  us:
    upstreams: ["hub-0.quicksilver.internal:30000", "hub-1.quicksilver.internal:30000", "hub-2.quicksilver.internal:30000"]
