{{- /* Names, labels and addresses. Any value may be missing, because --reuse-values omits new defaults. */ -}}

{{- define "balsa.selector" -}}
app.kubernetes.io/name: balsa
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "balsa.labels" -}}
{{ include "balsa.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | replace "+" "-" | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "balsa-%s" .Chart.Version | replace "+" "-" }}
{{- end }}

{{- /* The settings as JSON, under their usual names. The server also takes tls_cert and TLS.Cert for tls-cert. */ -}}
{{- define "balsa.settings" -}}
{{- $settings := dict -}}
{{- range $name, $value := .Values.settings -}}
{{- $_ := set $settings ($name | trim | lower | replace "_" "-" | replace "." "-") $value -}}
{{- end -}}
{{- toJson $settings -}}
{{- end }}

{{- /* What follows the name of a pod in its address. */ -}}
{{- define "balsa.domain" -}}
{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{- /* The peer addresses of the first set's nodes, with their ids if "ids" is set. */ -}}
{{- define "balsa.peers" -}}
{{- $domain := include "balsa.domain" .root -}}
{{- range $id := until (int .root.Values.nodes) -}}
{{- if $id }},{{ end }}{{ if $.ids }}{{ $id }}@{{ end }}{{ $.root.Release.Name }}-{{ $id }}.{{ $domain }}:9192
{{- end -}}
{{- end }}

{{- /* The set of nodes that this upgrade restarts: "nodes" or "joined". */ -}}
{{- define "balsa.restart" -}}
{{- $set := .Values.restart | default "nodes" -}}
{{- if not (has $set (list "nodes" "joined")) }}{{ fail (printf "restart: %v: must be nodes or joined" $set) }}{{ end -}}
{{- if .Values.joined }}{{ $set }}{{ else }}nodes{{ end -}}
{{- end }}

{{- /* The ports of SQS, AMQP, RabbitMQ's management API and the schema registry, as a map of those that are served. */ -}}
{{- define "balsa.optionalPorts" -}}
{{- $ports := dict -}}
{{- range $name, $setting := dict "sqs" "sqs-listen" "amqp" "amqp-listen" "management" "amqp-management-listen" "registry" "registry-listen" -}}
{{- with get (include "balsa.settings" $ | fromJson) $setting | toString | regexFind ":[0-9]+$" -}}
{{- $_ := set $ports $name (trimPrefix ":" .) -}}
{{- end -}}
{{- end -}}
{{- toYaml $ports -}}
{{- end }}

{{- /* The service account of the nodes; empty for the default of the namespace. */ -}}
{{- define "balsa.serviceAccount" -}}
{{- $account := .Values.serviceAccount | default dict -}}
{{- $account.name | default (ternary .Release.Name "" (eq (toString $account.create) "true")) -}}
{{- end }}

{{- /* The host that outside clients are told for a node's id, or for "bootstrap". It may be empty. */ -}}
{{- define "balsa.externalHost" -}}
{{- (.root.Values.external).host | default "" | replace "{id}" (toString .id) -}}
{{- end }}

{{- /* The node port of a node's id, or of "bootstrap", "sqs" or "amqp". A pod cannot add, so the id is the last digit. */ -}}
{{- define "balsa.nodePort" -}}
{{- $first := int (.root.Values.external.firstNodePort | default 31090) -}}
{{- $before := get (dict "bootstrap" 1 "sqs" 2 "amqp" 3) .id -}}
{{- if $before }}{{ sub $first $before }}{{ else }}{{ div $first 10 }}{{ .id }}{{ end -}}
{{- end }}

{{- /* The names of a pod other than those that it advertises, separated by commas. */ -}}
{{- define "balsa.extraNames" -}}
{{- $names := list -}}
{{- $space := .Release.Namespace -}}
{{- $domain := .Values.clusterDomain | default "cluster.local" -}}
{{- range list .Release.Name (printf "%s-nodes" .Release.Name) (printf "$(POD).%s-nodes" .Release.Name) -}}
{{- $names = concat $names (list . (printf "%s.%s" . $space) (printf "%s.%s.svc" . $space) (printf "%s.%s.svc.%s" . $space $domain)) -}}
{{- end -}}
{{- if (.Values.external).type -}}
{{- $names = append $names (include "balsa.externalHost" (dict "root" . "id" "bootstrap")) -}}
{{- end -}}
{{- $names = concat $names (list (.Values.ingress).console (.Values.ingress).sqs) -}}
{{- range list .Values.extraNames (get (include "balsa.settings" . | fromJson) "extra-names") -}}
{{- $names = concat $names (kindIs "slice" . | ternary . (list .)) -}}
{{- end -}}
{{- $names | compact | uniq | join "," -}}
{{- end }}
