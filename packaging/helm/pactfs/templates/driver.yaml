{{- if .Values.driver.enabled }}
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: csi.pactfs.org
spec:
  attachRequired: false
  podInfoOnMount: false
  fsGroupPolicy: File
  volumeLifecycleModes: [Persistent]
{{- range $name, $class := .Values.storageClasses }}
{{- if not (kindIs "invalid" $class) }}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ quote $name }}
  {{- if $class.default }}
  {{- if and $.Values.cell.enabled (not $.Values.cell.disk.storageClassName) }}
  {{- fail (printf "with %s as the default class, the cell's disks need another: set cell.disk.storageClassName" $name) }}
  {{- end }}
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
  {{- end }}
provisioner: csi.pactfs.org
allowVolumeExpansion: true
{{- with $class.reclaimPolicy }}
reclaimPolicy: {{ . }}
{{- end }}
{{- with $class.mountOptions }}
mountOptions: {{ toJson . }}
{{- end }}
{{- with $class.parameters }}
parameters:
  {{- range $key, $value := . }}
  {{ $key }}: {{ ternary $value (int64 $value) (kindIs "string" $value) | quote }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
