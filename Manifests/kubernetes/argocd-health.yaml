# Teaches Argo CD the health of the three kinds. This is a patch for its ConfigMap, so do not apply
# it. List it under `patches` in Argo CD's kustomization, or run:
#
#   kubectl patch configmap argocd-cm -n argocd --type=merge --patch-file argocd-health.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
data:
  resource.customizations.health.etcd-operator.dev_EtcdCluster: &check |
    -- The status of a taken EtcdBackup is not rewritten, so an old one may have no conditions.
    if obj.status ~= nil and obj.status.phase == "Taken" then
      return {status = "Healthy", message = obj.status.backup}
    end

    local unread = {status = "Progressing", message = "waiting for the operator to read the spec"}
    if obj.status == nil or obj.status.observedGeneration ~= obj.metadata.generation then
      return unread
    end

    local conditions = {}
    for _, condition in ipairs(obj.status.conditions or {}) do
      conditions[condition.type] = condition
    end
    local ready, stalled, reconciling = conditions.Ready, conditions.Stalled, conditions.Reconciling

    if stalled ~= nil and stalled.status == "True" then
      return {status = "Degraded", message = stalled.message}
    end
    if ready == nil then
      return unread
    end
    if ready.status == "True" then
      return {status = "Healthy", message = ready.message}
    end
    -- The cluster is paused, or scaled to zero.
    if ready.status == "False" and reconciling ~= nil and reconciling.status == "False" then
      return {status = "Suspended", message = ready.message}
    end
    return {status = "Progressing", message = ready.message}
  resource.customizations.health.etcd-operator.dev_EtcdUser: *check
  resource.customizations.health.etcd-operator.dev_EtcdBackup: *check
