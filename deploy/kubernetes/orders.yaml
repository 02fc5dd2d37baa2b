# A service in any number of copies, of which one leads: no disk, no fixed names.
# examples/kubernetes/pool-service.mjs, or your own. docs/operations/deploying.md has the rest.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
  labels:
    app.kubernetes.io/name: orders
spec:
  # No replicas: the autoscaler decides.
  selector:
    matchLabels:
      app.kubernetes.io/name: orders
  template:
    metadata:
      labels:
        app.kubernetes.io/name: orders
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '8080'
    spec:
      automountServiceAccountToken: false
      # Otherwise each Service sets variables: one named backup sets BACKUP_PORT to a URL.
      enableServiceLinks: false
      # Longer than preStop (5 s) plus the time that work under lead() may take to end (drainTimeoutMs, 5 s).
      terminationGracePeriodSeconds: 20
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: orders
          image: registry.example/orders:1
          command: ['node', 'pool-service.mjs']
          env:
            - name: POOL
              value: orders
            # Who keeps the votes: jetstream, or voters if those of voters.yaml run.
            - name: VOTES
              value: jetstream
            - name: NATS_URL
              value: nats://nats:4222
            - name: PORT
              value: '8080'
          ports:
            - name: http
              containerPort: 8080
          # Ready: it serves. Which copy leads has nothing to do with that.
          readinessProbe:
            httpGet:
              path: /
              port: http
            periodSeconds: 2
          lifecycle:
            # Keeps serving until a Service in front of it has stopped routing to this pod.
            preStop:
              exec:
                command: ['node', '--eval', 'setTimeout(() => {}, 5000)']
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
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: orders
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: orders
  # Two, so that another copy is there to lead at once.
  minReplicas: 2
  maxReplicas: 12
  metrics:
    - type: Resource
      resource:
        name: cpu
        target:
          type: Utilization
          averageUtilization: 70
