# A replicated map: three nodes of graft kv, which talk over HTTP. docs/operations/deploying.md says how to make the secret
# graft-kv. The image is made from deploy/docker/kv.Dockerfile.
# Run graft init by hand, once. In an init container, it would turn lost volumes into a new, empty cluster.
apiVersion: v1
kind: Service
metadata:
  name: graft-kv
  labels:
    app.kubernetes.io/name: graft-kv
spec:
  # For clients that take only one address. It routes to any node that is ready.
  selector:
    app.kubernetes.io/name: graft-kv
  ports:
    - name: kv
      port: 7500
---
apiVersion: v1
kind: Service
metadata:
  name: graft-kv-peers
  labels:
    app.kubernetes.io/name: graft-kv
spec:
  # Headless. The nodes find each other by it, and have to before any of them is ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: graft-kv
  ports:
    - name: peers
      port: 7400
    # For KvClient, which takes the address of each pod.
    - name: kv
      port: 7500
    - name: http
      port: 8080
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: graft-kv
  labels:
    app.kubernetes.io/name: graft-kv
spec:
  serviceName: graft-kv-peers
  # At least as many as --voters names. Further pods join by themselves. Before you scale down, remove them as members:
  # see docs/operations/membership.md.
  replicas: 3
  # All at once: at the first start every voter has to be there before any is ready.
  podManagementPolicy: Parallel
  # Not RollingUpdate: with Parallel, it can delete a healthy pod while another one is down, and lose the quorum. After a
  # change, run `sh rollout.sh graft-kv`. It evicts one pod at a time, within the PodDisruptionBudget.
  updateStrategy:
    type: OnDelete
  # A replaced pod has a new address, and DNS caches keep the old one for up to 30 s. If the next pod went sooner, the other
  # two might not reach each other. rollout.sh waits for this, but a node drain does not.
  minReadySeconds: 30
  # Logs are kept until a person deletes them.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: graft-kv
  template:
    metadata:
      labels:
        app.kubernetes.io/name: graft-kv
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '8080'
    spec:
      automountServiceAccountToken: false
      # Otherwise each Service sets variables: one named backup sets BACKUP_PORT to a URL.
      enableServiceLinks: false
      # Covers preStop (5 s), draining the clients (4 s) and closing the replica.
      terminationGracePeriodSeconds: 25
      # One host that is lost must not take the majority along.
      # So each voter needs a host of its own, and stays Pending without one.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: graft-kv
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: kv
          image: registry.example/graft-kv:1
          args:
            - --cluster=graft-kv
            - --id=$(POD_NAME)
            # The founders, which need not change when the cluster grows.
            - --voters=graft-kv-0,graft-kv-1,graft-kv-2
            - --peers=graft-kv-0=http://graft-kv-0.graft-kv-peers:7400,graft-kv-1=http://graft-kv-1.graft-kv-peers:7400,graft-kv-2=http://graft-kv-2.graft-kv-peers:7400
            - --address=http://$(POD_NAME).graft-kv-peers:7400
            - --join=http://graft-kv-peers:7400
            # A pod that was removed and scaled down comes back with the next scale-up, also on its old volume.
            - --rejoin
            - --allow-admin
            # [::] covers IPv4 and IPv6. On a kernel without IPv6, write 0.0.0.0 in all three flags.
            - --listen=[::]:7400
            - --secret-file=/etc/graft/peers
            - --dir=/var/lib/graft/log
            - --serve=[::]:7500
            - --token-file=/etc/graft/tokens
            # For HTTPS, create the secret graft-kv-tls and enable these two: docs/operations/kv-security.md.
            # - --serve-cert=/etc/graft-tls/tls.crt
            # - --serve-key=/etc/graft-tls/tls.key
            - --http=[::]:8080
            # Before you raise this, raise the heap and the memory, and enlarge each pod's claim with `kubectl patch pvc`.
            # Editing volumeClaimTemplates does not do that: docs/operations/deploying.md, "Sizing".
            - --max-size=224MiB
          env:
            - name: NODE_OPTIONS
              value: --max-old-space-size=640
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # For graft commands in kubectl exec.
            - name: GRAFT_CLUSTER
              value: graft-kv
            - name: GRAFT_ENDPOINTS
              value: http://127.0.0.1:7400
          ports:
            - name: peers
              containerPort: 7400
            - name: kv
              containerPort: 7500
            - name: http
              containerPort: 8080
          # Ready: it counts and has the newest state, so the next node may restart. One with a new volume catches up first.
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
          lifecycle:
            # The Service stops routing to a pod at the same time as the pod is told to end, not before. graft kv stops
            # listening on SIGTERM, so without this pause some clients would be refused.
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
              # No limit of CPU: a leader that is throttled loses its lease.
              memory: 1Gi
          volumeMounts:
            - name: log
              mountPath: /var/lib/graft
            - name: secrets
              mountPath: /etc/graft
              readOnly: true
            # Without subPath, so that a renewed certificate reaches the running pod.
            - name: tls
              mountPath: /etc/graft-tls
              readOnly: true
      volumes:
        - name: secrets
          secret:
            secretName: graft-kv
        - name: tls
          secret:
            secretName: graft-kv-tls
            optional: true
  volumeClaimTemplates:
    - metadata:
        name: log
      spec:
        # Before Kubernetes 1.32, use ReadWriteOnce: the kubelet can skip fsGroup for this mode, and the pod cannot write.
        accessModes: ['ReadWriteOncePod']
        resources:
          requests:
            # Five times --max-size plus 384 MiB (docs/operations/deploying.md, "Sizing"), and the file system's overhead.
            # Kubernetes rejects a change of this in an existing StatefulSet: see docs/operations/deploying.md, "Enlarging volumes".
            storage: 2Gi
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: graft-kv
spec:
  # One voter may be drained or updated at a time.
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      app.kubernetes.io/name: graft-kv
