# Apart from the driver, because it needs the snapshot CRDs and their controller, which many clusters lack.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - class.yaml
