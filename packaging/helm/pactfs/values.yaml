# See docs/uses/kubernetes.md. Objects have fixed names, so a cluster has one release of this chart.

image:
  repository: localhost/pactfs
  tag: "" # empty: the chart's appVersion
  pullPolicy: "" # empty: Kubernetes' default
  pullSecrets: [] # names of Secrets

# A cell inside the cluster. Without one, the driver serves a cell that exists already.
cell:
  enabled: true
  nodes: 3
  disk: # of each node. Kubernetes does not let an installed cell change these
    size: 20Gi
    storageClassName: "" # empty: the cluster's default, which must not be PactFS
  nodeSelector: {}
  tolerations: []
  resources:
    requests: {cpu: 100m, memory: 512Mi}

driver:
  enabled: true
  kubeletDir: /var/lib/kubelet
  sidecars:
    provisioner: registry.k8s.io/sig-storage/csi-provisioner:v5.3.0
    resizer: registry.k8s.io/sig-storage/csi-resizer:v1.14.0
    snapshotter: registry.k8s.io/sig-storage/csi-snapshotter:v8.3.0

# By name; null removes one. Parameters are a preset, contract keys, and the root directory's uid, gid and mode.
# A class may also have reclaimPolicy, mountOptions, and default: true.
storageClasses:
  pactfs:
    parameters: {preset: strong}
  pactfs-retain:
    reclaimPolicy: Retain
    parameters: {preset: strong}

# The VolumeSnapshotClass. It needs the snapshot CRDs and their controller, which many clusters lack.
snapshots:
  enabled: false

# Backups to S3. They need the driver, and the Secret pactfs-backup.
backup:
  enabled: false
  schedule: "15 3 * * *"
  keep: 30

clusterDomain: cluster.local

# For manifests that kubectl applies. Helm needs the namespace before it installs anything.
createNamespace: false
