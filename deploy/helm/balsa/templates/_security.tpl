{{- /* "true" with settings.secure, and otherwise empty. */ -}}
{{- define "balsa.secure" -}}
{{- if regexMatch "^(?i)(true|yes|on|y|t|1)$" ((include "balsa.settings" . | fromJson).secure | toString) }}true{{ end -}}
{{- end }}

{{- /* The protocol of the port for Kafka's clients. It is empty if the values may change it in a way that the chart
does not follow. */ -}}
{{- define "balsa.protocol" -}}
{{- $settings := include "balsa.settings" . | fromJson -}}
{{- if regexMatch "\"BALSA_(SECURE|TLS_\\w+|SASL_\\w+)\"|\"KAFKA_" (toJson .Values.env) -}}
{{- else if include "balsa.secure" . }}SASL_SSL
{{- else if $settings.secure -}}
{{- else if get $settings "tls-cert" }}{{ if get $settings "sasl-mechanisms" }}SASL_{{ end }}SSL
{{- else }}{{ if get $settings "sasl-mechanisms" }}SASL_{{ end }}PLAINTEXT
{{- end -}}
{{- end }}

{{- /* "true" if the settings make every client log in, with a password or a certificate. */ -}}
{{- define "balsa.logins" -}}
{{- $protocol := include "balsa.protocol" . -}}
{{- $certificates := get (include "balsa.settings" . | fromJson) "tls-client-auth" | toString | lower | eq "required" -}}
{{- if or (hasPrefix "SASL_" $protocol) (and (eq $protocol "SSL") $certificates) }}true{{ end -}}
{{- end }}

{{- /* The name of the Secret "admin" or "authority". */ -}}
{{- define "balsa.secret" -}}
{{- get (.root.Values.secrets | default dict) .kind | default (printf "%s-%s" .root.Release.Name .kind) -}}
{{- end }}

{{- /* "true" if the release is installed without settings.secure. */ -}}
{{- define "balsa.wasOpen" -}}
{{- with (lookup "v1" "ConfigMap" .Release.Namespace .Release.Name).data -}}
{{- if not (regexMatch "(?mi)^secure: \"?(t|y|on|1)" (get . "balsa.conf")) }}true{{ end -}}
{{- end -}}
{{- end }}

{{- /* "true" if the nodes have made their CA and admin's password themselves. New Secrets would not fit that cluster. */ -}}
{{- define "balsa.selfMade" -}}
{{- $config := lookup "v1" "ConfigMap" .Release.Namespace .Release.Name -}}
{{- $authority := lookup "v1" "Secret" .Release.Namespace (include "balsa.secret" (dict "root" . "kind" "authority")) -}}
{{- if and (not $authority) (not (include "balsa.wasOpen" .)) (or $config .Values.joinToken) }}true{{ end -}}
{{- end }}

{{- /* What the level "restricted" of Kubernetes' Pod Security Standards demands of a pod. */ -}}
{{- define "balsa.podSecurity" -}}
{{- $ids := dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 -}}
{{- $own := hasKey .Values "podSecurityContext" | ternary .Values.podSecurityContext $ids -}}
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- range $name, $value := $own }}{{ if not (kindIs "invalid" $value) }}{{ $_ := set $context $name $value }}{{ end }}{{ end -}}
{{- toYaml $context -}}
{{- end }}
