{{- if .Values.driver.enabled }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: pactfs-controller
  namespace: {{ .Release.Namespace }}
spec:
  replicas: 1 # no more: each pod revokes the certificates of the others
  strategy: {type: Recreate}
  selector:
    matchLabels: {app.kubernetes.io/name: pactfs, app.kubernetes.io/component: controller}
  template:
    metadata:
      labels: {app.kubernetes.io/name: pactfs, app.kubernetes.io/component: controller}
    spec:
      serviceAccountName: pactfs-controller
      priorityClassName: system-cluster-critical
      nodeSelector: {kubernetes.io/os: linux}
      securityContext:
        runAsNonRoot: true
        runAsUser: 4700
        runAsGroup: 4700
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: join
          {{- include "pactfs.image" . | nindent 10 }}
          args: [kubernetes, join, --secret, pactfs-administrator, --replace, --name=$(POD)]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          securityContext: &confined
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - &home {name: home, mountPath: /var/lib/pactfs}
      containers:
        - name: controller
          {{- include "pactfs.image" . | nindent 10 }}
          args: [csi, controller, --endpoint, "unix:///csi/csi.sock"]
          livenessProbe:
            exec:
              command: [pactfs, csi, controller, --probe, --endpoint=/csi/csi.sock]
            periodSeconds: 30
            timeoutSeconds: 15
            failureThreshold: 5
          resources: &small
            requests: {cpu: 10m, memory: 32Mi}
          securityContext: *confined
          volumeMounts:
            - *home
            - &socket {name: socket, mountPath: /csi}
        # The home ends with the pod, so this keeps an invitation ready for the next pod, and one for new hosts.
        - name: invite
          {{- include "pactfs.image" . | nindent 10 }}
          args: [kubernetes, invite, --administrators, pactfs-administrator, --clients, pactfs-client]
          resources: *small
          securityContext: *confined
          volumeMounts: [*home]
        - name: provisioner
          image: {{ .Values.driver.sidecars.provisioner }}
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=120s, --extra-create-metadata]
          resources: *small
          securityContext: *confined
          volumeMounts: [*socket]
        - name: resizer
          image: {{ .Values.driver.sidecars.resizer }}
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=120s, --handle-volume-inuse-error=false]
          resources: *small
          securityContext: *confined
          volumeMounts: [*socket]
        - name: snapshotter
          image: {{ .Values.driver.sidecars.snapshotter }}
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=120s]
          resources: *small
          securityContext: *confined
          volumeMounts: [*socket]
      volumes:
        - {name: home, emptyDir: {}}
        - {name: socket, emptyDir: {}}
{{- end }}
