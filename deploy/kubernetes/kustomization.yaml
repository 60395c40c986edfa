apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - services.yaml
  - statefulset.yaml
  - disruption-budget.yaml
  # The backup agent, once its Secret exists:
  # - backup.yaml
# No image is published. Build deploy/Dockerfile, push it to your registry, and name it here.
images:
  - name: kvorum
    newName: registry.example/kvorum
    newTag: 0.8.0
