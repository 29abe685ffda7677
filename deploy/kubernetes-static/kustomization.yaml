# The manifests of release 0.3.0, with static lists, for clusters that run them (docs/reference/static-lists.md):
#
#   kubectl apply -f deploy/kubernetes-static/namespace.yaml
#   deploy/kubernetes-static/certificates.sh deploy/kubernetes-static/tls
#   kubectl apply -k deploy/kubernetes-static
#
# The namespace and the secret are left out, so that deleting the manifests keeps the volumes and the certificates.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: sextant
resources:
  - storage.yaml
  - compute.yaml
  - edge.yaml
images:
  - {name: sextant, newName: sextant, newTag: local} # where your registry has deploy/docker's image
