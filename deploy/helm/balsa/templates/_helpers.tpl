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

{{- define "balsa.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion | replace "+" "-" }}
{{- end }}

{{- /* What follows the name of a pod in its address. */ -}}
{{- define "balsa.domain" -}}
{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{- /* The peer addresses of the nodes that begin the cluster, with their ids if "ids" is set. */ -}}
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

{{- /* The port for clients of SQS; empty if they are not served. */ -}}
{{- define "balsa.sqsPort" -}}
{{- get (.Values.settings | default dict) "sqs-listen" | toString | regexFind ":[0-9]+$" | trimPrefix ":" -}}
{{- end }}

{{- /* The port of RabbitMQ's management API; empty if it is not served. */ -}}
{{- define "balsa.managementPort" -}}
{{- get (.Values.settings | default dict) "amqp-management-listen" | toString | regexFind ":[0-9]+$" | trimPrefix ":" -}}
{{- end }}

{{- /* The port for clients of RabbitMQ; empty if they are not served. */ -}}
{{- define "balsa.amqpPort" -}}
{{- get (.Values.settings | default dict) "amqp-listen" | toString | regexFind ":[0-9]+$" | trimPrefix ":" -}}
{{- end }}

{{- /* The ports of both services for clients and administrators. */ -}}
{{- define "balsa.ports" -}}
- {name: kafka, port: 9092, targetPort: kafka}
- {name: admin, port: 9292, targetPort: admin}
{{- with include "balsa.sqsPort" . }}
- {name: sqs, port: {{ . }}, targetPort: sqs}
{{- end }}
{{- with include "balsa.amqpPort" . }}
- {name: amqp, port: {{ . }}, targetPort: amqp}
{{- end }}
{{- with include "balsa.managementPort" . }}
- {name: management, port: {{ . }}, targetPort: management}
{{- end }}
{{- end }}

{{- /* The service account of the nodes; empty for the default of the namespace. */ -}}
{{- define "balsa.serviceAccount" -}}
{{- $account := .Values.serviceAccount | default dict -}}
{{- $account.name | default (ternary .Release.Name "" (eq (toString $account.create) "true")) -}}
{{- end }}

{{- /* The fields that the containers of the server and of the restore share. */ -}}
{{- define "balsa.container" -}}
image: {{ include "balsa.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
env:
- name: POD
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: BALSA_NODE_ID
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
- name: BALSA_JOIN_TOKEN
  valueFrom: {secretKeyRef: {name: {{ .Release.Name }}-join, key: token, optional: true}}
{{- /* A pod cannot start without its volume, so an empty data directory is a lost one. That does not hold for a
directory that the values have chosen. */}}
{{- if not (regexMatch "\"(data-dir|join-if-empty)\":|\"BALSA_(DATA_DIR|JOIN_IF_EMPTY)\"" (toJson (list .Values.settings .Values.env))) }}
- {name: BALSA_JOIN_IF_EMPTY, value: "true"}
{{- end }}
{{- with .Values.env }}
{{- toYaml . | nindent 0 }}
{{- end }}
resources: {{- toYaml .Values.resources | nindent 2 }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
- {name: data, mountPath: /var/lib/balsa}
- {name: config, mountPath: /etc/balsa}
{{- with .Values.volumeMounts }}
{{- toYaml . | nindent 0 }}
{{- end }}
{{- end }}
