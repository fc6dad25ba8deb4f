apiVersion: v1
kind: Namespace
metadata:
  name: pactfs
  labels:
    pod-security.kubernetes.io/enforce: privileged
---
# The pods fill these Secrets. They are shipped empty, so that no pod needs the right to create one.
apiVersion: v1
kind: Secret
metadata:
  name: pactfs-administrator
---
apiVersion: v1
kind: Secret
metadata:
  name: pactfs-client
