{{- if or .Values.cell.enabled .Values.driver.enabled }}
# The pods fill these Secrets. They are shipped empty, so that no pod needs the right to create one.
apiVersion: v1
kind: Secret
metadata:
  name: pactfs-administrator
  namespace: {{ .Release.Namespace }}
---
apiVersion: v1
kind: Secret
metadata:
  name: pactfs-client
  namespace: {{ .Release.Namespace }}
{{- end }}
