# A secure cluster on Kubernetes (docs/guides/kubernetes.md):
#
#   sextant token create --folder deploy/kubernetes/tls
#   kubectl apply -k deploy/kubernetes
#   kubectl -n sextant exec admin-0 -- sextant cluster init --join sextant --folder /tls
#
# A cluster that runs the manifests of release 0.3.0 stays with deploy/kubernetes-static.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: sextant
resources:
  - namespace.yaml
  - services.yaml
  - zones.yaml
  - admin.yaml
images:
  - {name: sextant, newName: sextant, newTag: local} # where your registry has deploy/docker's image
generatorOptions:
  disableNameSuffixHash: true # a new token reaches the pods without a restart
secretGenerator:
  - name: sextant-token
    files: [tls/token]
  - name: sextant-admin
    files: [tls/ca.pem, tls/ca-key.pem, tls/operator.pem]
