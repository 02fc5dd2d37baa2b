# A service of which one pod leads: examples/kubernetes/service.mjs, or your own. docs/operations/deploying.md has the steps.
# Nothing calls the Kubernetes API, so elections continue while it is down.
apiVersion: v1
kind: Service
metadata:
  name: reports
  labels:
    app.kubernetes.io/name: reports
spec:
  # Headless: gives each pod the name that it is known by, reports-0.reports and so on.
  clusterIP: None
  # The pods have to find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: reports
  ports:
    - name: http
      port: 8080
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: reports
  labels:
    app.kubernetes.io/name: reports
spec:
  serviceName: reports
  # As many as VOTERS names. To add or remove a voter: docs/operations/membership.md.
  replicas: 3
  # All at once when the set is created: a pod is ready once it has seen a leader, and one pod alone has none.
  podManagementPolicy: Parallel
  # Not RollingUpdate: with Parallel, it can delete a healthy pod while another one is down, and lose the quorum. After a
  # change, run `sh rollout.sh reports`. It evicts one pod at a time, within the PodDisruptionBudget.
  updateStrategy:
    type: OnDelete
  minReadySeconds: 5
  # Votes must survive the pod.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: reports
  template:
    metadata:
      labels:
        app.kubernetes.io/name: reports
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '8080'
    spec:
      automountServiceAccountToken: false
      # Otherwise each Service sets variables: one named backup sets BACKUP_PORT to a URL.
      enableServiceLinks: false
      # Must cover drainTimeoutMs plus electionTimeoutMaxMs twice, for preStop and for SIGTERM, and 2 s each for a stalled
      # driver and disk. With the defaults that is 16 s.
      terminationGracePeriodSeconds: 30
      # One host that is lost must not take the majority along.
      # So each voter needs a host of its own, and stays Pending without one. A spread constraint is not enough, because
      # on two hosts it puts two voters together.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: reports
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: reports
          image: registry.example/reports:1
          command: ['node', 'service.mjs']
          env:
            # A vote belongs to an id, so the id must survive restarts: reports-0, reports-1, reports-2.
            - name: NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: VOTERS
              value: reports-0,reports-1,reports-2
            - name: NATS_URL
              value: nats://nats:4222
            - name: LOG
              # This file holds the vote, so move it if you change the name.
              value: /var/lib/graft/graft.json
            # The root file system is read-only, so SQLite would otherwise keep its temporary files in memory.
            - name: SQLITE_TMPDIR
              value: /var/lib/graft
            - name: PORT
              value: '8080'
            - name: HANDOVER_PORT
              value: '8081'
          ports:
            - name: http
              containerPort: 8080
          # A pod is ready once it has seen a leader, and stays ready while its work fails or NATS is down.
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
          # Fails once the node has closed itself after a fatal error. Restarting a pod that only has no leader does not help.
          livenessProbe:
            httpGet:
              path: /alive
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            # Optional. Transfers leadership before SIGTERM arrives.
            preStop:
              exec:
                command:
                  - node
                  - --eval
                  - fetch(`http://127.0.0.1:${process.env.HANDOVER_PORT}`, { method:'POST' })
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ['ALL']
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            limits:
              # No limit of CPU: a process that is throttled for longer than its lease stops leading.
              memory: 256Mi
          volumeMounts:
            - name: graft
              mountPath: /var/lib/graft
  volumeClaimTemplates:
    - metadata:
        name: graft
      spec:
        # Use a local or block device. On NFS, a dead host leaves a lock that you must remove by hand.
        # Before Kubernetes 1.32, use ReadWriteOnce: the kubelet can skip fsGroup for this mode, and the pod cannot write.
        accessModes: ['ReadWriteOncePod']
        resources:
          requests:
            storage: 16Mi
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: reports
spec:
  # Of three voters, one may be drained or updated at a time.
  maxUnavailable: 1
  # A pod that is not ready may be drained as long as the others are; once no majority is ready, none may.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      app.kubernetes.io/name: reports
