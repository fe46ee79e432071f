# Installs the operator without Helm. Set newName to the image that you built, then run:
#
#   kubectl apply -k Manifests/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - ../crds
  - operator.yaml
images:
  - name: etcd-operator
    # Deliberately invalid: a bare name would be pulled from a public registry.
    newName: SET-YOUR-REPOSITORY
# Members run the same image as the operator.
replacements:
  - source:
      kind: Deployment
      fieldPath: spec.template.spec.containers.[name=operator].image
    targets:
      - select:
          kind: Deployment
        fieldPaths:
          - spec.template.spec.containers.[name=operator].env.[name=MEMBER_IMAGE].value
