# Lets the group on-call run "meridian drain", "meridian undrain" and "meridian failback".
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: meridian-drain
  namespace: k8gb # the operator's namespace
rules:
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, create, update, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: meridian-drain
  namespace: k8gb
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: meridian-drain }
subjects:
  - { apiGroup: rbac.authorization.k8s.io, kind: Group, name: on-call }
