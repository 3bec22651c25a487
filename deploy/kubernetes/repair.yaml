# A pod with the disk of kvorum-0, for `kvorum restore` and `kvorum recover` while the cluster is stopped
# (docs/kubernetes.md#restore-a-backup).
apiVersion: v1
kind: Pod
metadata:
  name: repair
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  # `sleep` ignores SIGTERM.
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 1000
    fsGroup: 1000
    # Otherwise Kubernetes opens every file of the node to the group.
    fsGroupChangePolicy: OnRootMismatch
  containers:
    - name: kvorum
      image: kvorum:0.6.0
      command: [sleep, infinity]
      env:
        - { name: KVORUM_CLUSTER_NAME, value: kvorum }
        # Only read with KVORUM_USER.
        - { name: KVORUM_PASSWORD_FILE, value: /auth/password }
      volumeMounts:
        - { name: data, mountPath: /data }
        - { name: auth, mountPath: /auth, readOnly: true }
  volumes:
    - name: data
      persistentVolumeClaim: { claimName: data-kvorum-0 }
    # The chart's auth.secretName, if rights are on.
    - name: auth
      secret: { secretName: kvorum-root, optional: true, defaultMode: 0440 }
