{{- if .Values.snapshots.enabled }}
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata:
  name: pactfs
driver: csi.pactfs.org
deletionPolicy: Delete
{{- end }}
