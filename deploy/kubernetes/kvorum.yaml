# A test cluster of three nodes: `kubectl apply -f deploy/kubernetes/kvorum.yaml` (docs/kubernetes.md). Ports 30080 to
# 30082 of each machine lead to the nodes and also allow writes with GET, so don't use it for real data. For that, use
# the chart in deploy/helm/kvorum.
apiVersion: v1
kind: Service
metadata:
  name: kvorum-peers
  labels: { app.kubernetes.io/name: kvorum }
spec:
  # Gives each pod an address, and all pods a common one, by which nodes find each other before they are ready.
  clusterIP: None
  publishNotReadyAddresses: true
  # The chart's pods have the same name label. Without the component, two clusters could become one.
  selector: { app.kubernetes.io/name: kvorum, app.kubernetes.io/component: trial }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: gossip, port: 7946 }
    - { name: gossip-udp, port: 7946, protocol: UDP }
---
apiVersion: v1
kind: Service
metadata:
  name: kvorum-0
  labels: { app.kubernetes.io/name: kvorum }
spec:
  type: NodePort
  selector: { statefulset.kubernetes.io/pod-name: kvorum-0 }
  ports:
    - { name: client, port: 2379, nodePort: 30080 }
---
apiVersion: v1
kind: Service
metadata:
  name: kvorum-1
  labels: { app.kubernetes.io/name: kvorum }
spec:
  type: NodePort
  selector: { statefulset.kubernetes.io/pod-name: kvorum-1 }
  ports:
    - { name: client, port: 2379, nodePort: 30081 }
---
apiVersion: v1
kind: Service
metadata:
  name: kvorum-2
  labels: { app.kubernetes.io/name: kvorum }
spec:
  type: NodePort
  selector: { statefulset.kubernetes.io/pod-name: kvorum-2 }
  ports:
    - { name: client, port: 2379, nodePort: 30082 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kvorum
  labels: { app.kubernetes.io/name: kvorum }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: kvorum, app.kubernetes.io/component: trial }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kvorum
  labels: { app.kubernetes.io/name: kvorum }
spec:
  replicas: 3
  serviceName: kvorum-peers
  # A new cluster needs three nodes at once. Updates still restart one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: kvorum }
  template:
    metadata:
      labels: { app.kubernetes.io/name: kvorum, app.kubernetes.io/component: trial }
    spec:
      automountServiceAccountToken: false
      # Otherwise Kubernetes sets variables such as KVORUM_0_PORT, which look like settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: kvorum
          image: kvorum:0.7.0
          imagePullPolicy: IfNotPresent
          args: [serve]
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            # A subfolder that only the node can access. The root of the disk belongs to root.
            - { name: KVORUM_DATA_DIR, value: /data/kvorum }
            - { name: KVORUM_JOIN, value: dns://kvorum-peers.$(POD_NAMESPACE).svc }
            - { name: KVORUM_BOOTSTRAP_EXPECT, value: "3" }
            - { name: KVORUM_CLIENT_ADDRESS, value: 0.0.0.0:2379 }
            - { name: KVORUM_PEER_ADDRESS, value: 0.0.0.0:2380 }
            - { name: KVORUM_GOSSIP_ADDRESS, value: 0.0.0.0:7946 }
            # For the probes. On the client port, they would wait behind the new connections of an overloaded node.
            - { name: KVORUM_OPS_ADDRESS, value: 0.0.0.0:2381 }
            - { name: KVORUM_ADVERTISE_CLIENT_ADDRESS, value: $(POD_NAME).kvorum-peers.$(POD_NAMESPACE).svc:2379 }
            - { name: KVORUM_ADVERTISE_PEER_ADDRESS, value: $(POD_NAME).kvorum-peers.$(POD_NAMESPACE).svc:2380 }
            - { name: KVORUM_ADVERTISE_GOSSIP_ADDRESS, value: $(POD_IP):7946 }
            # Only for a trial: whoever reaches these ports can read and change everything. The chart closes them.
            - { name: KVORUM_TRUST_NETWORK, value: "true" }
            - { name: KVORUM_DEMO_ROUTES, value: "true" }
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: gossip, containerPort: 7946 }
            - { name: gossip-udp, containerPort: 7946, protocol: UDP }
            - { name: ops, containerPort: 2381 }
          # A node answers /livez once it has joined or created its cluster and loaded its data.
          startupProbe:
            httpGet: { path: /livez, port: ops }
            periodSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: { path: /livez, port: ops }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: ops }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            requests: { cpu: 100m, memory: 256Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 2Gi } }
