# Three nodes that issue with fencing, and net on one PostgreSQL.
#
# docs/cluster/operate.md says how to build the image and to create the Secret `firedrill`. The nodes are named in
# `replicas`, FIREDRILL_ISSUANCE__ELIGIBLE and FIREDRILL_NETTING__NODES: change them together.
apiVersion: v1
kind: Service
metadata:
  name: firedrill-peers
  labels:
    app.kubernetes.io/name: firedrilld
spec:
  clusterIP: None
  # Nodes have to find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: firedrilld
  ports:
    - { name: gossip, port: 7946, targetPort: gossip }
---
apiVersion: v1
kind: Service
metadata:
  name: firedrill
  labels:
    app.kubernetes.io/name: firedrilld
spec:
  selector:
    app.kubernetes.io/name: firedrilld
  ports:
    - { name: http, port: 3000, targetPort: http }
---
# Fencing needs two of the three.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: firedrill
  labels:
    app.kubernetes.io/name: firedrilld
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: firedrilld
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: firedrill
  labels:
    app.kubernetes.io/name: firedrilld
spec:
  serviceName: firedrill-peers
  replicas: 3
  # After an outage of all pods, the first is not ready until another has sent it the rows that it lacks.
  podManagementPolicy: Parallel
  # With Parallel, a RollingUpdate stops a pod even while one with a lower number is down, and it ignores the disruption
  # budget. That would leave the fence without its majority, so run deploy/kubernetes/roll after each change.
  updateStrategy:
    type: OnDelete
    # Clears the defaults of an installation that had a RollingUpdate.
    rollingUpdate: null
  selector:
    matchLabels:
      app.kubernetes.io/name: firedrilld
  template:
    metadata:
      labels:
        app.kubernetes.io/name: firedrilld
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "3000"
        prometheus.io/path: /metrics
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The pause below, netting.shutdown_settle_max_ms, and 20 s for draining requests, leaving the cluster and closing the store.
      terminationGracePeriodSeconds: 65
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: firedrilld
      containers:
        - name: firedrilld
          image: registry.example/firedrilld:0.2.0
          # The Service sends a request to any pod, which forwards it to the owner of its scope.
          args: [--log-format, json, --forward]
          ports:
            - { name: http, containerPort: 3000 }
            - { name: gossip, containerPort: 7946 }
          # The addresses work in IPv4 and IPv6 pods: square brackets may hold either kind, and [::] listens on both.
          # Tokens cross the pod network in clear text, until you apply patches/tls.yaml.
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: FIREDRILL_CLUSTER__ENABLED, value: "true" }
            - { name: FIREDRILL_CLUSTER__SECRETS_FILE, value: "/etc/firedrill/secrets" }
            - { name: FIREDRILL_CLUSTER__NODE_ID, value: "$(POD)" }
            - { name: FIREDRILL_CLUSTER__BIND_ADDR, value: "[$(IP)]:7946" }
            - { name: FIREDRILL_CLUSTER__SEED_PEERS, value: "firedrill-peers:7946" }
            - { name: FIREDRILL_SERVER__BIND_ADDR, value: "[::]:3000" }
            - { name: FIREDRILL_SERVER__ALLOW_PLAIN_HTTP, value: "true" }
            - { name: FIREDRILL_SERVER__HOSTS, value: "firedrill,firedrill.$(NAMESPACE),firedrill.$(NAMESPACE).svc,firedrill.$(NAMESPACE).svc.cluster.local" }
            - { name: FIREDRILL_SERVER__READ_TOKENS_FILE, value: "/etc/firedrill/read.tokens" }
            - { name: FIREDRILL_SERVER__WRITE_TOKENS_FILE, value: "/etc/firedrill/write.tokens" }
            - { name: FIREDRILL_ISSUANCE__ENABLED, value: "true" }
            - { name: FIREDRILL_ISSUANCE__ISSUER, value: "firedrill-0" }
            - { name: FIREDRILL_ISSUANCE__ELIGIBLE, value: "firedrill-0,firedrill-1,firedrill-2" }
            - { name: FIREDRILL_ISSUANCE__FENCING, value: "majority" }
            - { name: FIREDRILL_NETTING__ENABLED, value: "true" }
            - { name: FIREDRILL_NETTING__NODES, value: "firedrill-0,firedrill-1,firedrill-2" }
            - { name: FIREDRILL_NETTING__TAKEOVER_AFTER_MS, value: "5000" }
            - { name: FIREDRILL_NETTING__SWEEP__SETTLE_OLDER_THAN_MS, value: "120000" }
            - { name: FIREDRILL_STORE__URL, valueFrom: { secretKeyRef: { name: firedrill, key: store-url } } }
            - { name: FIREDRILL_STORE__SECRET, valueFrom: { secretKeyRef: { name: firedrill, key: store-secret } } }
            - { name: FIREDRILL_STORE__LEDGER_ID, valueFrom: { secretKeyRef: { name: firedrill, key: ledger-id, optional: true } } }
            - { name: FIREDRILL_STORE__STATE_FOLDER, value: "/var/lib/firedrill" }
          # A node answers once it has migrated and read its store: this allows half an hour.
          startupProbe:
            httpGet: { path: /health, port: http }
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: { path: /health, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Not /health/commit: one database would take every pod out of service.
          readinessProbe:
            httpGet: { path: /health/ready, port: http }
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            # The Service stops sending new connections a moment after the pod is told to stop.
            preStop:
              exec:
                command: [sleep, "5"]
          resources:
            requests:
              cpu: 250m
              memory: 256Mi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - { name: secrets, mountPath: /etc/firedrill, readOnly: true }
            - { name: state, mountPath: /var/lib/firedrill }
      volumes:
        # Files, so that a node takes new secrets and tokens without a restart.
        - name: secrets
          secret:
            secretName: firedrill
            defaultMode: 0440
            items:
              - { key: secrets, path: secrets }
              - { key: read.tokens, path: read.tokens }
              - { key: write.tokens, path: write.tokens }
  # For the ledger's position and the folder of the archive. A StatefulSet cannot get a claim later.
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 1Gi
