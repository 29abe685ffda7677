# The manifests of release 0.3.0, with static lists, for clusters that run them (docs/reference/static-lists.md):
#
#   sextant certificate make az{1,2,3}-{0,1}.storage {writer-0,reader-0,reader-1}.compute.sextant \
#     --host localhost,127.0.0.1,sextant,sextant.sextant --folder deploy/kubernetes-static/tls
#   sextant certificate make edge --host localhost,127.0.0.1,edge.sextant --folder deploy/kubernetes-static/tls
#   kubectl apply -k deploy/kubernetes-static
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: sextant
resources:
  - namespace.yaml
  - storage.yaml
  - compute.yaml
  - edge.yaml
images:
  - {name: sextant, newName: sextant, newTag: local} # where your registry has deploy/docker's image
generatorOptions:
  disableNameSuffixHash: true # a renewed certificate is taken up without a restart
secretGenerator:
  - name: sextant-tls
    files: # all but the authority's key
      - tls/ca.pem
      - tls/az1-0.storage.pem
      - tls/az1-1.storage.pem
      - tls/az2-0.storage.pem
      - tls/az2-1.storage.pem
      - tls/az3-0.storage.pem
      - tls/az3-1.storage.pem
      - tls/writer-0.compute.sextant.pem
      - tls/reader-0.compute.sextant.pem
      - tls/reader-1.compute.sextant.pem
      - tls/edge.pem
