{{- /*
Root's password, peer certificates and a gossip key for a new cluster. The Secrets are hooks, so that Helm creates them
once and then leaves them alone: in upgrades, rollbacks and uninstalls, and when somebody has changed an entry.
*/}}
{{- $secrets := include "kvorum.secrets" . | fromYaml }}
{{- if has $secrets.ownAuth $secrets.generate }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secrets.ownAuth }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
data:
  password: {{ randAlphaNum 32 | b64enc }}
{{- end }}
{{- if has $secrets.ownPeer $secrets.generate }}
{{- /* The authority's key is not kept, so nobody could renew the certificate. */}}
{{- $days := 36500 }}
{{- $ca := genCA (printf "%s peers" (include "kvorum.name" .)) $days }}
{{- $cert := genSignedCert $secrets.certificateName nil (list $secrets.certificateName) $days $ca }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secrets.ownPeer }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
data:
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $cert.Cert }}
  tls.key: {{ b64enc $cert.Key }}
  keys: {{ randBytes 32 | b64enc }}
{{- end }}
