# A cluster of three nodes. docs/cluster/KUBERNETES.md explains it.
#
#   kubectl create secret generic rustdb --from-literal=password=...
#   kubectl apply -f kubernetes.yaml

# For clients.
apiVersion: v1
kind: Service
metadata:
  name: rustdb
spec:
  selector:
    app: rustdb
  ports:
    - name: sql
      port: 5432
---
# Gives each pod its name. A node needs the names before it can be ready.
apiVersion: v1
kind: Service
metadata:
  name: rustdb-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: rustdb
  ports:
    - name: peers
      port: 7432
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rustdb
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: rustdb
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rustdb
spec:
  replicas: 3
  serviceName: rustdb-nodes
  # No pod is ready until a majority runs, so none may wait for another.
  podManagementPolicy: Parallel
  # Time for a node's replicas to catch up before an update takes the next node.
  minReadySeconds: 30
  selector:
    matchLabels:
      app: rustdb
  template:
    metadata:
      labels:
        app: rustdb
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: rustdb
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: rustdb
      containers:
        - name: rustdb
          image: rustdb
          imagePullPolicy: IfNotPresent
          # Kubernetes brings every pod back, so the cluster gives none up.
          args: [postgres, -c, cluster_replace_after=0]
          env:
            - name: POSTGRES_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: rustdb
                  key: password
            - name: POD
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: RUSTDB_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: DOMAIN
              value: rustdb-nodes.$(NAMESPACE).svc
            - name: RUSTDB_CLUSTER
              value: $(POD).$(DOMAIN):7432
            - name: RUSTDB_SEEDS
              value: rustdb-0.$(DOMAIN),rustdb-1.$(DOMAIN),rustdb-2.$(DOMAIN)
          ports:
            - name: sql
              containerPort: 5432
            - name: peers
              containerPort: 7432
          # A pod with an empty volume does not listen until it has found the cluster, or has run the init scripts.
          startupProbe:
            httpGet:
              path: /health
              port: sql
            periodSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            httpGet:
              path: /health
              port: sql
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /ready
              port: sql
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources:
            requests:
              cpu: "1"
              memory: 2Gi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/postgresql
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 50Gi
