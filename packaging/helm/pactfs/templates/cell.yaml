{{- if .Values.cell.enabled }}
{{- if hasKey (.Values.storageClasses | default dict) .Values.cell.disk.storageClassName }}
{{- fail "cell.disk.storageClassName is a class of PactFS, which cannot hold its own disks; name another class" }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pactfs-cell
  namespace: {{ .Release.Namespace }}
{{- include "pactfs.pullSecrets" . }}
---
# The pods note here that the cell exists, and keep an invitation for the next node.
apiVersion: v1
kind: Secret
metadata:
  name: pactfs-node
  namespace: {{ .Release.Namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pactfs-cell
  namespace: {{ .Release.Namespace }}
rules:
  - {apiGroups: [""], resources: [secrets], resourceNames: [pactfs-node, pactfs-administrator], verbs: [get, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pactfs-cell
  namespace: {{ .Release.Namespace }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: pactfs-cell}
subjects:
  - {kind: ServiceAccount, name: pactfs-cell, namespace: {{ quote .Release.Namespace }}}
---
# Gives each pod a name that outlives its address. Nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: pactfs
  namespace: {{ .Release.Namespace }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: pactfs, app.kubernetes.io/component: cell}
  ports:
    - {name: pactfs, port: 4700}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pactfs
  namespace: {{ .Release.Namespace }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: pactfs, app.kubernetes.io/component: cell}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pactfs
  namespace: {{ .Release.Namespace }}
spec:
  serviceName: pactfs
  replicas: {{ int .Values.cell.nodes }} # each upgrade undoes kubectl scale
  podManagementPolicy: Parallel # no node is ready without a majority
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: pactfs, app.kubernetes.io/component: cell}
  template:
    metadata:
      labels: {app.kubernetes.io/name: pactfs, app.kubernetes.io/component: cell}
    spec:
      serviceAccountName: pactfs-cell
      priorityClassName: system-cluster-critical
      nodeSelector: {{ merge (dict "kubernetes.io/os" "linux") .Values.cell.nodeSelector | toJson }}
      {{- with .Values.cell.tolerations }}
      tolerations: {{ toJson . }}
      {{- end }}
      terminationGracePeriodSeconds: 60
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: pactfs, app.kubernetes.io/component: cell}
      securityContext:
        runAsNonRoot: true
        runAsUser: 4700
        runAsGroup: 4700
        fsGroup: 4700
        fsGroupChangePolicy: OnRootMismatch # or kubelet opens the keys to the group at each start
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: join
          {{- include "pactfs.image" . | nindent 10 }}
          args:
            - kubernetes
            - join
            - --secret=pactfs-node
            - --name=$(POD)
            - --listen=$(POD).pactfs.$(NAMESPACE).svc.{{ .Values.clusterDomain }}
            - --cell=kubernetes
            - --expect={{ min 3 (int .Values.cell.nodes) }}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
          securityContext: &confined
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - &home {name: home, mountPath: /var/lib/pactfs}
      containers:
        - name: node
          {{- include "pactfs.image" . | nindent 10 }}
          args: [serve]
          ports:
            - {name: pactfs, containerPort: 4700}
          startupProbe: # recovering many large stores may take long
            exec:
              command: [pactfs, kubernetes, alive]
            periodSeconds: 5
            timeoutSeconds: 15
            failureThreshold: 1440
          livenessProbe:
            exec:
              command: [pactfs, kubernetes, alive]
            periodSeconds: 30
            timeoutSeconds: 15
            failureThreshold: 5
          readinessProbe:
            exec:
              command: [pactfs, kubernetes, ready]
            periodSeconds: 5
            timeoutSeconds: 15
          resources: {{ toJson .Values.cell.resources }}
          securityContext: *confined
          volumeMounts: [*home]
        - name: invite
          {{- include "pactfs.image" . | nindent 10 }}
          args: [kubernetes, invite, --nodes, pactfs-node, --administrators, pactfs-administrator]
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          securityContext: *confined
          volumeMounts: [*home]
  volumeClaimTemplates:
    - metadata:
        name: home
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.cell.disk.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.cell.disk.size }}}
{{- end }}
