{{- /*
Peer certificates and a gossip key for a new cluster with rights. The Secret is a hook, so that Helm creates it once and
then leaves it alone: in upgrades, rollbacks and uninstalls, and when somebody has changed the gossip key.
*/}}
{{- $secrets := include "kvorum.peerSecrets" . | fromYaml }}
{{- if $secrets.generate }}
{{- /* The authority's key is not kept, so nobody could renew the certificate. */}}
{{- $days := 36500 }}
{{- $ca := genCA (printf "%s peers" (include "kvorum.name" .)) $days }}
{{- $cert := genSignedCert $secrets.certificateName nil (list $secrets.certificateName) $days $ca }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secrets.own }}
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
