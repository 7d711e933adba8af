# SPDX-License-Identifier: Apache-2.0
apiVersion: v1
kind: ServiceAccount
metadata:
  name: leader
---
# Because the Lease exists in advance, the Role needs no "create", which cannot
# be limited to one name.
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  name: leader
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: leader
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [leader]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: leader
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: leader
subjects:
  - kind: ServiceAccount
    name: leader
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: leader
spec:
  replicas: 3
  selector:
    matchLabels:
      app: leader
  template:
    metadata:
      labels:
        app: leader
    spec:
      serviceAccountName: leader
      containers:
        - name: leader
          image: registry.example/leader  # Your image, with the program.
