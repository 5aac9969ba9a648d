{{- /* The Secrets outlive the release, as its volumes do. A later install or upgrade reads them back. */ -}}
{{- define "balsa.secretHead" }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ .root.Release.Name }}-{{ .kind }}
  labels: {{- include "balsa.labels" .root | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
{{- end }}

{{- if and (include "balsa.secure" .) (not (include "balsa.selfMade" .)) }}
{{- $own := .Values.secrets | default dict }}
{{- /* With a cluster to ask, a lookup without a name returns a list, even an empty one. Without, it returns nothing. */}}
{{- if and (not (and $own.admin $own.authority)) (not (lookup "v1" "Secret" .Release.Namespace "")) }}
{{- fail "secrets: this rendering cannot read Secrets back, so each would make another password and CA: use helm install, or name your own Secrets in secrets.admin and secrets.authority" }}
{{- end }}
{{- if not $own.admin }}
{{- $old := lookup "v1" "Secret" .Release.Namespace (printf "%s-admin" .Release.Name) }}
{{- include "balsa.secretHead" (dict "root" . "kind" "admin") }}
data:
  password: {{ ($old.data).password | default (randAlphaNum 26 | b64enc) }}
{{- end }}

{{- if not $own.authority }}
{{- $old := lookup "v1" "Secret" .Release.Namespace (printf "%s-authority" .Release.Name) }}
{{- $authority := get ($old.data | default dict) "authority.pem" | b64dec }}
{{- if not $authority }}
{{- $ca := genCAWithKey (printf "balsa cluster %s" (randAlphaNum 6 | lower)) 7300 (genPrivateKey "ecdsa") }}
{{- $authority = print $ca.Cert $ca.Key }}
{{- end }}
{{- include "balsa.secretHead" (dict "root" . "kind" "authority") }}
# Whoever has this can join the cluster. Nodes with data never change their CA.
immutable: true
data:
  authority.pem: {{ b64enc $authority }}
{{- include "balsa.secretHead" (dict "root" . "kind" "ca") }}
data:
  ca.crt: {{ regexFind "(?s)-----BEGIN CERTIFICATE.*END CERTIFICATE-----\n" $authority | b64enc }}
{{- end }}
{{- end }}
