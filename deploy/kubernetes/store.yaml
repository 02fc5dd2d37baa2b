# Three replicas of a map or a SQLite database, or three hosts of tenants. It runs a program of examples/kubernetes, or your
# own. docs/operations/deploying.md has the steps.
# Run graft init by hand, once. In an init container, it would turn lost volumes into a new, empty cluster.
apiVersion: v1
kind: Service
metadata:
  name: store
  labels:
    app.kubernetes.io/name: store
spec:
  # For clients. It routes only to pods that are ready.
  selector:
    app.kubernetes.io/name: store
  ports:
    - name: http
      port: 8080
---
apiVersion: v1
kind: Service
metadata:
  name: store-pods
  labels:
    app.kubernetes.io/name: store
spec:
  # Headless. Replicas find each other over NATS; this gives each pod an address, such as store-0.store-pods.
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: store
  ports:
    - name: http
      port: 8080
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: store
  labels:
    app.kubernetes.io/name: store
spec:
  serviceName: store-pods
  # At least as many as VOTERS names. Further pods join by themselves. Before you scale down, remove them as members:
  # see docs/operations/membership.md.
  replicas: 3
  # At the first start, no pod becomes ready until all of VOTERS are running.
  podManagementPolicy: Parallel
  # Not RollingUpdate: with Parallel, it can delete a healthy pod while another one is down, and lose the quorum. After a
  # change, run `sh rollout.sh store`. It evicts one pod at a time, within the PodDisruptionBudget.
  updateStrategy:
    type: OnDelete
  minReadySeconds: 5
  # The data is kept until you delete the claims.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: store
  template:
    metadata:
      labels:
        app.kubernetes.io/name: store
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '8080'
    spec:
      automountServiceAccountToken: false
      # Otherwise each Service sets variables: one named backup sets BACKUP_PORT to a URL.
      enableServiceLinks: false
      # Covers preStop (5 s), open requests (10 s) and the minute that a host may need to hand over its groups.
      terminationGracePeriodSeconds: 80
      # Losing one machine must not cost the quorum, so each pod needs a machine of its own, and stays Pending without one.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: store
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: store
          image: registry.example/store:1
          # Or sqlite-service.mjs, or tenants-service.mjs. Choose before the first start: each stores different data.
          command: ['node', 'map-service.mjs']
          env:
            - name: CLUSTER
              value: store
            # The volume belongs to this id, so it must survive restarts.
            - name: NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # The initial voters. Leave this as it is when the cluster grows.
            - name: VOTERS
              value: store-0,store-1,store-2
            - name: NATS_URL
              value: nats://nats:4222
            - name: DATA_DIR
              value: /var/lib/graft
            # The root file system is read-only, so SQLite would otherwise keep its temporary files in memory.
            - name: SQLITE_TMPDIR
              value: /var/lib/graft
            - name: PORT
              value: '8080'
            # The heap, the memory and the volume fit a map of 224 MiB: docs/operations/deploying.md, "Sizing".
            - name: NODE_OPTIONS
              value: --max-old-space-size=640
          ports:
            - name: http
              containerPort: 8080
          # A pod is ready once it knows a leader and counts toward the quorum, so the next one may restart.
          readinessProbe:
            httpGet:
              path: /ready
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          # The service listens only after it has loaded its state. That may take up to ten minutes before the pod is restarted.
          startupProbe:
            httpGet:
              path: /alive
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          # Fails once the replica has closed itself after a fatal error. Restarting a pod that only has no leader does not help.
          livenessProbe:
            httpGet:
              path: /alive
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # Keeps serving until the Service has stopped routing to this pod.
            preStop:
              exec:
                command: ['sleep', '5']
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ['ALL']
          resources:
            requests:
              cpu: 100m
              # All pods grow together. Above their requests, they could also be evicted together.
              memory: 1Gi
            limits:
              # No CPU limit: a process that is throttled for longer than its lease stops leading.
              memory: 1Gi
          volumeMounts:
            - name: log
              mountPath: /var/lib/graft
  volumeClaimTemplates:
    - metadata:
        name: log
      spec:
        # Use a local or block device. On NFS, a dead host leaves a lock that you must remove by hand.
        # Before Kubernetes 1.32, use ReadWriteOnce: the kubelet can skip fsGroup for this mode, and the pod cannot write.
        accessModes: ['ReadWriteOncePod']
        resources:
          requests:
            # Kubernetes rejects a change of this in an existing StatefulSet: see docs/operations/deploying.md, "Enlarging volumes".
            storage: 2Gi
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: store
spec:
  # Of three voters, one may be drained or updated at a time.
  maxUnavailable: 1
  # A pod that is not ready may be drained as long as the others are; once no majority is ready, none may.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      app.kubernetes.io/name: store
