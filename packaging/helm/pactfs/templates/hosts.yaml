{{- if .Values.driver.enabled }}
# What runs on every host. A host is a client of the cell, and can read no invitation but a client's.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pactfs-host
  namespace: {{ .Release.Namespace }}
{{- include "pactfs.pullSecrets" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pactfs-host
  namespace: {{ .Release.Namespace }}
rules:
  - {apiGroups: [""], resources: [secrets], resourceNames: [pactfs-client], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pactfs-host
  namespace: {{ .Release.Namespace }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: pactfs-host}
subjects:
  - {kind: ServiceAccount, name: pactfs-host, namespace: {{ quote .Release.Namespace }}}
---
# The node plugin answers kubelet.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: pactfs-plugin
  namespace: {{ .Release.Namespace }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: pactfs, app.kubernetes.io/component: plugin}
  template:
    metadata:
      labels: {app.kubernetes.io/name: pactfs, app.kubernetes.io/component: plugin}
    spec:
      serviceAccountName: pactfs-host
      priorityClassName: system-node-critical
      nodeSelector: {kubernetes.io/os: linux}
      tolerations:
        - operator: Exists
      hostPID: true # a mount must see the processes that call it
      hostNetwork: true # a mount outlives the pod's network
      dnsPolicy: ClusterFirstWithHostNet
      initContainers:
        - name: join
          {{- include "pactfs.image" . | nindent 10 }}
          args: [kubernetes, join, --secret, pactfs-client]
          securityContext: {privileged: true}
          volumeMounts:
            - &home {name: home, mountPath: /var/lib/pactfs}
      containers:
        - name: plugin
          {{- include "pactfs.image" . | nindent 10 }}
          args:
            - csi
            - node
            - --endpoint=unix://{{ .Values.driver.kubeletDir }}/plugins/csi.pactfs.org/csi.sock
            - --registration={{ .Values.driver.kubeletDir }}/plugins_registry/csi.pactfs.org-reg.sock
            - --mounter={{ .Values.driver.kubeletDir }}/plugins/csi.pactfs.org/mounter.sock
            - --node-id=$(HOST)
          env:
            - {name: HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          livenessProbe:
            exec:
              command: [pactfs, csi, node, --probe, --endpoint={{ .Values.driver.kubeletDir }}/plugins/csi.pactfs.org/csi.sock]
            periodSeconds: 30
            timeoutSeconds: 15
            failureThreshold: 5
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          securityContext: {privileged: true}
          volumeMounts:
            - *home
            - {name: kubelet, mountPath: {{ .Values.driver.kubeletDir }}, mountPropagation: Bidirectional}
      volumes:
        - {name: home, hostPath: {path: /var/lib/pactfs-csi, type: DirectoryOrCreate}}
        - {name: kubelet, hostPath: {path: {{ .Values.driver.kubeletDir }}, type: Directory}}
---
# The mount service starts the mounts' processes. They leave its cgroup, and its next pod takes them over.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: pactfs-mounter
  namespace: {{ .Release.Namespace }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: pactfs, app.kubernetes.io/component: mounter}
  template:
    metadata:
      labels: {app.kubernetes.io/name: pactfs, app.kubernetes.io/component: mounter}
    spec:
      serviceAccountName: pactfs-host
      priorityClassName: system-node-critical
      nodeSelector: {kubernetes.io/os: linux}
      tolerations:
        - operator: Exists
      hostPID: true # a mount must see the processes that call it
      hostNetwork: true # a mount outlives the pod's network
      dnsPolicy: ClusterFirstWithHostNet
      initContainers:
        - name: join
          {{- include "pactfs.image" . | nindent 10 }}
          args: [kubernetes, join, --secret, pactfs-client]
          securityContext: {privileged: true}
          volumeMounts:
            - &home {name: home, mountPath: /var/lib/pactfs}
      containers:
        - name: mounter
          {{- include "pactfs.image" . | nindent 10 }}
          args:
            - csi
            - mounter
            - --endpoint=unix://{{ .Values.driver.kubeletDir }}/plugins/csi.pactfs.org/mounter.sock
            - --cgroups=/host/cgroup
          livenessProbe:
            exec:
              command: [pactfs, csi, mounter, --probe, --endpoint={{ .Values.driver.kubeletDir }}/plugins/csi.pactfs.org/mounter.sock]
            periodSeconds: 30
            timeoutSeconds: 15
            failureThreshold: 5
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          securityContext: {privileged: true}
          volumeMounts:
            - *home
            - {name: kubelet, mountPath: {{ .Values.driver.kubeletDir }}, mountPropagation: Bidirectional}
            - {name: cgroups, mountPath: /host/cgroup}
      volumes:
        - {name: home, hostPath: {path: /var/lib/pactfs-csi, type: DirectoryOrCreate}}
        - {name: kubelet, hostPath: {path: {{ .Values.driver.kubeletDir }}, type: Directory}}
        - {name: cgroups, hostPath: {path: /sys/fs/cgroup, type: Directory}}
{{- end }}
