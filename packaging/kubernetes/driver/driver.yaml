apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: csi.pactfs.org
spec:
  attachRequired: false
  podInfoOnMount: false
  fsGroupPolicy: File
  volumeLifecycleModes: [Persistent]
---
# Parameters are a preset, contract keys, and the root directory's uid, gid and mode.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: pactfs
provisioner: csi.pactfs.org
allowVolumeExpansion: true
parameters:
  preset: strong
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: pactfs-retain
provisioner: csi.pactfs.org
allowVolumeExpansion: true
reclaimPolicy: Retain
parameters:
  preset: strong
