# SPDX-License-Identifier: Apache-2.0
apiVersion: v1
kind: ServiceAccount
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
  # The first pod creates the Lease, because Argo CD deploys none. Kubernetes
  # cannot limit this verb to one name.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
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
