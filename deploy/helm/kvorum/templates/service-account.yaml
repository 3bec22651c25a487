{{- $annotations := (.Values.serviceAccount).annotations }}
{{- if include "kvorum.createsAccount" . }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "kvorum.account" . | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
  {{- with $annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- else if $annotations }}
{{- fail "serviceAccount.annotations cannot change an account of yours: annotate it yourself, or set serviceAccount.create=true" }}
{{- end }}
