{{- $name := include "kvorum.name" . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "kvorum.nodeSelector" . | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
---
# Gives each pod an address, and all pods a common one, by which nodes find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "kvorum.nodeSelector" . | nindent 4 }}
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
    - { name: gossip, port: 7946, targetPort: gossip }
    - { name: gossip-udp, port: 7946, targetPort: gossip-udp, protocol: UDP }
    {{- if eq (include "kvorum.metricsPort" .) "ops" }}
    - { name: ops, port: 2381, targetPort: ops }
    {{- end }}
{{- range $pod, $port := .Values.nodePorts }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $pod }}
  labels:
    {{- include "kvorum.labels" $ | nindent 4 }}
spec:
  type: NodePort
  selector:
    {{- include "kvorum.nodeSelector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $pod }}
  ports:
    - { name: client, port: 2379, targetPort: client, nodePort: {{ $port }} }
{{- end }}
