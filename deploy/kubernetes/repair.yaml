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
      image: kvorum:0.7.0
      command: [sleep, infinity]
      env:
        - { name: KVORUM_CLUSTER_NAME, value: kvorum }
        # The node that makes the backup serves only this pod, so it needs neither rights nor TLS.
        - { name: KVORUM_CLIENT_ADDRESS, value: 127.0.0.1:2379 }
        # Only read with KVORUM_USER.
        - { name: KVORUM_PASSWORD_FILE, value: /auth/password }
      volumeMounts:
        - { name: data, mountPath: /data }
        - { name: auth, mountPath: /auth, readOnly: true }
  volumes:
    - name: data
      persistentVolumeClaim: { claimName: data-kvorum-0 }
    # Root's password, if rights are on: the Secret that the chart has generated, or your auth.secretName. If both
    # exist, the second one counts.
    - name: auth
      projected:
        defaultMode: 0440
        sources:
          - secret: { name: kvorum-root-password, optional: true }
          - secret: { name: kvorum-root, optional: true }
