{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "kvorum.name" . }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "kvorum.nodeSelector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Other nodes, and the jobs and tests of this release.
    - from:
        - podSelector:
            matchLabels:
              {{- include "kvorum.selector" . | nindent 14 }}
    - ports:
        - { port: client }
      {{- with .Values.networkPolicy.clients }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- if eq (include "kvorum.metricsPort" .) "ops" }}
    # This port only shows the node's state.
    - ports:
        - { port: ops }
      {{- with .Values.networkPolicy.monitoring }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
{{- end }}
