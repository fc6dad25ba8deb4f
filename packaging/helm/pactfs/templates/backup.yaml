{{- if .Values.backup.enabled }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: pactfs-backup
  namespace: {{ .Release.Namespace }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        metadata:
          labels: {app.kubernetes.io/name: pactfs, app.kubernetes.io/component: backup}
        spec:
          serviceAccountName: pactfs-host # it can read only a client's invitation
          restartPolicy: Never
          nodeSelector: {kubernetes.io/os: linux}
          securityContext:
            runAsUser: 0 # only root may read all files of a volume
            seccompProfile: {type: RuntimeDefault}
          initContainers:
            - name: join
              {{- include "pactfs.image" . | nindent 14 }}
              args: [kubernetes, join, --secret, pactfs-client]
              securityContext: &confined
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - &home {name: home, mountPath: /var/lib/pactfs}
          containers:
            - name: backup
              {{- include "pactfs.image" . | nindent 14 }}
              args:
                - backup
                - create
                - $(TARGET)
                - --where=!no-backup,csi.pactfs.org/state!=released,csi.pactfs.org/state!=copying
                - --endpoint=$(ENDPOINT)
                - --region=$(REGION)
                - --keys=/backup/credentials
                - --key=/backup/backup.key
                - --keep={{ int .Values.backup.keep }}
              env:
                - {name: TARGET, valueFrom: {secretKeyRef: {name: pactfs-backup, key: target}}}
                - {name: ENDPOINT, valueFrom: {secretKeyRef: {name: pactfs-backup, key: endpoint}}}
                - {name: REGION, valueFrom: {secretKeyRef: {name: pactfs-backup, key: region}}}
              resources:
                requests: {cpu: 100m, memory: 256Mi}
              securityContext: *confined
              volumeMounts:
                - *home
                - {name: secret, mountPath: /backup, readOnly: true}
          volumes:
            - {name: home, emptyDir: {}}
            - {name: secret, secret: {secretName: pactfs-backup}}
{{- end }}
