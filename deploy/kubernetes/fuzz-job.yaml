# A campaign on Kubernetes, with one unprivileged pod per shard.
#
# As it stands, it tests the built-in cluster. For a server, add it and its scenario to the image, and set FIREDRILL_FILE. For a
# state machine, also replace `firedrill` with a binary that calls `firedrill::command::main`. The number of shards appears in
# `completions`, `parallelism` (which may be lower) and FIREDRILL_SHARDS. Put your image's name below, then run:
#
#   podman build -f deploy/Containerfile -t registry.example/firedrill:0.2.0 .
#   podman push registry.example/firedrill:0.2.0
#   kubectl apply -f deploy/kubernetes/fuzz-job.yaml
#   until kubectl get job firedrill-fuzz -o jsonpath='{.status.conditions[*].type}' | grep -qwE 'Complete|Failed'; do sleep 30; done
#
# The Job fails if a shard finds a bug. Each pod's log is its report:
#
#   mkdir -p reports
#   for shard in 0 1 2 3 4 5 6 7; do
#     kubectl logs --tail=-1 \
#       -l batch.kubernetes.io/job-name=firedrill-fuzz,batch.kubernetes.io/job-completion-index=$shard > reports/$shard.json
#   done
#   firedrill merge reports/*.json
apiVersion: batch/v1
kind: Job
metadata:
  name: firedrill-fuzz
  labels:
    app.kubernetes.io/name: firedrill
    app.kubernetes.io/component: fuzz
spec:
  completionMode: Indexed
  completions: 8
  parallelism: 8
  # The same seed fails again, so what a shard found is no reason to play it twice; a pod that was evicted is.
  backoffLimitPerIndex: 2
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
            status: "True"
      - action: FailIndex
        onExitCodes:
          containerName: shard
          operator: In
          values: [1, 2, 3, 4, 5]
  activeDeadlineSeconds: 7200
  ttlSecondsAfterFinished: 604800
  template:
    metadata:
      labels:
        app.kubernetes.io/name: firedrill
        app.kubernetes.io/component: fuzz
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: shard
          image: registry.example/firedrill:0.2.0
          env:
            - name: FIREDRILL_SHARDS
              value: "8"
            # It checks every promise of the cluster. FIREDRILL_PROFILE, FIREDRILL_FAULTS and FIREDRILL_ENGINE narrow that down.
            # For your own system, build an image from this one, and name a scenario in FIREDRILL_FILE.
            - name: FIREDRILL_SEEDS
              value: 0..1000000
            - name: FIREDRILL_BUDGET
              value: 20min
            - name: FIREDRILL_RESULTS
              value: /results
          resources:
            requests:
              cpu: "2"
              memory: 512Mi
            limits:
              cpu: "2"
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: results
              mountPath: /results
            - name: tmp
              mountPath: /tmp
      volumes:
        # Gone with its pod. The report is in the pod's log as well; a claim that all pods may write keeps everything.
        - name: results
          emptyDir:
            sizeLimit: 256Mi
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
