{{/* The image of a container, and how it is pulled. */}}
{{- define "pactfs.image" -}}
image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- end }}

{{/* For a ServiceAccount, whose pods then get these Secrets. */}}
{{- define "pactfs.pullSecrets" -}}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - {name: {{ quote . }}}
  {{- end }}
{{- end }}
{{- end }}
