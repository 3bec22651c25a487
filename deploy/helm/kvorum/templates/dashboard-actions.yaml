{{- /* Lets nodes stop, add and remove pods of this release, and nothing else. The list of pod names goes up to the most pods that bootstrapExpect allows. */}}
{{- if (.Values.dashboard).actions }}
{{- $name := include "kvorum.name" . }}
{{- if not (and .Values.tls.client.secretName .Values.tls.client.requireCertificates) }}
{{- fail "dashboard.actions needs tls.client.secretName and tls.client.requireCertificates=true, because otherwise anyone who reaches the client port could delete pods" }}
{{- end }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [{{ $name }}]
    verbs: [get, patch]
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      {{- range $pod := until (int (sub (mul 2 (int .Values.bootstrapExpect)) 1)) }}
      - {{ $name }}-{{ $pod }}
      {{- end }}
    verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "kvorum.account" . | quote }}, namespace: {{ .Release.Namespace }} }
{{- end }}
