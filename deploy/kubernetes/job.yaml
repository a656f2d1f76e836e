# Judges the captures on a shared volume in several pods; each writes /fleet/lines/INDEX.jsonl, in a folder that has to exist.
#
#   IMAGE=registry.example/patrolint:0.1.0 SHARDS=8 CLAIM=fleet envsubst < deploy/kubernetes/job.yaml | kubectl apply -f -
#
# A shard with a capture that cannot be judged counts as failed, and has written all its lines.
apiVersion: batch/v1
kind: Job
metadata:
  name: patrolint
spec:
  completionMode: Indexed
  completions: ${SHARDS}
  parallelism: ${SHARDS}
  backoffLimitPerIndex: 2
  podFailurePolicy:
    rules:
      - action: FailIndex
        onExitCodes: { operator: In, values: [2, 3] }
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: patrolint
          image: ${IMAGE}
          workingDir: /fleet
          args:
            - check
            - --shard=$(JOB_COMPLETION_INDEX)/${SHARDS}
            - --fail-on=never
            - --output=jsonl=lines/$(JOB_COMPLETION_INDEX).jsonl
            - captures
          resources:
            limits: { cpu: "2", memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: fleet, mountPath: /fleet }
      volumes:
        - name: fleet
          persistentVolumeClaim:
            claimName: ${CLAIM}
