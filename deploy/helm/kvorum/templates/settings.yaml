{{- /* These options are refused: the StatefulSet's variables have precedence over this file, and keys must not be in a ConfigMap. */}}
{{- $own := list "advertiseClientAddress" "advertiseGossipAddress" "advertisePeerAddress" "backupCa" "backupCredentialsFile" "backupDir" "backupEndpoint" "backupEvery" "backupKeep" "backupRecipients" "backupRegion" "bootstrap" "bootstrapExpect" "clientAddress" "clusterName" "dataDir" "gossipAddress" "gossipKeys" "gossipKeysFile" "join" "nodeId" "opsAddress" "peerAddress" "peerTlsCa" "peerTlsCert" "peerTlsKey" "peers" "queueMetrics" "rootPasswordFile" "statefulset" "tlsCert" "tlsClientCa" "tlsKey" "trustNetwork" "voters" }}
{{- range $option, $value := .Values.settings }}
{{- if has $option $own }}
{{- fail (printf "settings.%s cannot be used, because the chart sets this option itself" $option) }}
{{- end }}
{{- end }}
{{- if .Values.settings }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kvorum.name" . }}-settings
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
data:
  kvorum.yaml: |
    {{- toYaml .Values.settings | nindent 4 }}
{{- end }}
