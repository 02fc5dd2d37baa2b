# The three voters of all pools: graft voters, once for all services. docs/operations/deploying.md has the steps.
# The image is made from deploy/docker/voters.Dockerfile.
# Run graft init by hand, once. In an init container, it would turn lost volumes into a new, empty cluster.
apiVersion: v1
kind: Service
metadata:
  name: graft-voters
  labels:
    app.kubernetes.io/name: graft-voters
spec:
  # Headless. Voters find each other over NATS; this gives their metrics an address each.
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: graft-voters
  ports:
    - name: http
      port: 8080
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: graft-voters
  labels:
    app.kubernetes.io/name: graft-voters
spec:
  serviceName: graft-voters
  # As many as --voters names.
  replicas: 3
  # All at once: at the first start every voter has to be there before any is ready.
  podManagementPolicy: Parallel
  # Not RollingUpdate: with Parallel, it can delete a healthy pod while another one is down, and lose the quorum. After a
  # change, run `sh rollout.sh graft-voters`. It evicts one pod at a time, within the PodDisruptionBudget.
  updateStrategy:
    type: OnDelete
  # Votes are kept until a person deletes them.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: graft-voters
  template:
    metadata:
      labels:
        app.kubernetes.io/name: graft-voters
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '8080'
    spec:
      automountServiceAccountToken: false
      # Otherwise each Service sets variables: one named backup sets BACKUP_PORT to a URL.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 10
      # One host that is lost must not take the majority along: no service would have a leader.
      # So each voter needs a host of its own, and stays Pending without one.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: graft-voters
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: voter
          image: registry.example/graft-voters:1
          args:
            - --id=$(POD_NAME)
            - --voters=graft-voters-0,graft-voters-1,graft-voters-2
            - --dir=/var/lib/graft/votes
            # [::] covers IPv4 and IPv6. On a kernel without IPv6, write 0.0.0.0.
            - --http=[::]:8080
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: NATS_URL
              value: nats://nats:4222
          ports:
            - name: http
              containerPort: 8080
          # A voter is ready once it has granted every live leader's lease for promiseMs. The next voter may then restart.
          readinessProbe:
            httpGet:
              path: /ready
              port: http
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 3
          # Alive: its event loop turns. A voter that waits for the others is alive.
          livenessProbe:
            httpGet:
              path: /alive
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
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
              # No limit of CPU: a voter that is throttled ends the leases of every service.
              memory: 512Mi
          volumeMounts:
            - name: votes
              mountPath: /var/lib/graft
  volumeClaimTemplates:
    - metadata:
        name: votes
      spec:
        # Before Kubernetes 1.32, use ReadWriteOnce: the kubelet can skip fsGroup for this mode, and the pod cannot write.
        accessModes: ['ReadWriteOncePod']
        resources:
          requests:
            storage: 256Mi
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: graft-voters
spec:
  # Of three voters, one may be drained or updated at a time.
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      app.kubernetes.io/name: graft-voters
