{{- /* The fields that the pods of the nodes and of the test share. */ -}}
{{- define "balsa.pod" -}}
# balsa does not use the API. IRSA and EKS Pod Identity mount tokens of their own.
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- include "balsa.podSecurity" . | nindent 2 }}
{{- with include "balsa.serviceAccount" . }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The fields that all containers share. */ -}}
{{- define "balsa.container" -}}
image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion | toString | replace "+" "-" }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- /* The fields that the containers of the server and of the restore share. */ -}}
{{- define "balsa.nodeContainer" -}}
{{ include "balsa.container" . }}
env:
- name: POD
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: BALSA_NODE_ID
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
{{- if (.Values.external).type }}
- name: MACHINE
  valueFrom: {fieldRef: {fieldPath: status.hostIP}}
{{- end }}
{{- if .Values.zones }}
- name: BALSA_RACK
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
{{- end }}
- {name: BALSA_EXTRA_NAMES, value: {{ include "balsa.extraNames" . | quote }}}
- name: BALSA_JOIN_TOKEN
  valueFrom: {secretKeyRef: {name: {{ .Release.Name }}-join, key: token, optional: true}}
{{- if include "balsa.secure" . }}
{{- range list (list "BALSA_CLUSTER_CA" "authority" "authority.pem") (list "BALSA_ADMIN_PASSWORD" "admin" "password") }}
{{- $kind := index . 1 }}
- name: {{ first . }}
  valueFrom:
    secretKeyRef:
      name: {{ include "balsa.secret" (dict "root" $ "kind" $kind) }}
      key: {{ last . }}
      optional: {{ and (include "balsa.selfMade" $) (not (get ($.Values.secrets | default dict) $kind)) | empty | not }}
{{- end }}
{{- end }}
{{- /* A pod cannot start without its volume, so an empty data directory is a lost one. That does not hold for a
directory that the values have chosen. */}}
{{- if not (regexMatch "\"(data-dir|join-if-empty)\":|\"BALSA_(DATA_DIR|JOIN_IF_EMPTY)\"" (print (include "balsa.settings" .) (toJson .Values.env))) }}
- {name: BALSA_JOIN_IF_EMPTY, value: "true"}
{{- end }}
{{- with .Values.env }}
{{- toYaml . | nindent 0 }}
{{- end }}
resources: {{- toYaml .Values.resources | nindent 2 }}
volumeMounts:
- {name: data, mountPath: /var/lib/balsa}
- {name: config, mountPath: /etc/balsa}
{{- with .Values.volumeMounts }}
{{- toYaml . | nindent 0 }}
{{- end }}
{{- end }}

{{- /* The server's flags for Kafka's clients. */ -}}
{{- define "balsa.listeners" -}}
{{- $inside := printf "$(POD).%s:9092" (include "balsa.domain" .) -}}
{{- if (.Values.external).type -}}
{{- $node := dict "root" . "id" "$(BALSA_NODE_ID)" -}}
{{- $host := include "balsa.externalHost" $node | default "[$(MACHINE)]" -}}
{{- $port := eq .Values.external.type "NodePort" | ternary (include "balsa.nodePort" $node) "9094" -}}
{{- $protocol := include "balsa.protocol" . -}}
- --listeners={{ $protocol }}://:9092,advertise={{ $inside }},OUTSIDE://:9094,protocol={{ $protocol }},advertise={{ $host }}:{{ $port }}
{{- else -}}
- --listen=:9092
- --advertise={{ $inside }}
{{- end -}}
{{- end }}

{{- define "balsa.probes" -}}
# An upgrade goes on when this node has caught up. A restart would not shorten that, so it may take a week.
startupProbe:
  exec: {command: [balsa, ready, --caught-up, "--admin-listen=:9292"]}
  periodSeconds: 5
  timeoutSeconds: 6
  failureThreshold: 120960
readinessProbe:
  exec: {command: [balsa, ready, "--admin-listen=:9292"]}
  periodSeconds: 5
  timeoutSeconds: 6
# It restarts a node that has been withdrawn for a minute. With the wrong scheme it would restart healthy nodes.
livenessProbe:
  {{- with include "balsa.protocol" . }}
  httpGet: {path: "/livez?require=service", port: admin, scheme: {{ hasSuffix "SSL" . | ternary "HTTPS" "HTTP" }}}
  {{- else }}
  tcpSocket: {port: admin}
  {{- end }}
  periodSeconds: 10
  timeoutSeconds: 6
  failureThreshold: 6
{{- end }}

{{- define "balsa.spread" -}}
{{- $pods := dict "matchLabels" (include "balsa.selector" . | fromYaml) -}}
{{- $all := list (dict "topologyKey" "kubernetes.io/hostname" "whenUnsatisfiable" "ScheduleAnyway") -}}
{{- if .Values.zones -}}
{{- $all = append $all (dict "topologyKey" "topology.kubernetes.io/zone" "whenUnsatisfiable" "DoNotSchedule") -}}
{{- end -}}
{{- range .Values.topologySpreadConstraints | default $all }}
- {{ merge (deepCopy .) (dict "maxSkew" 1 "labelSelector" (.labelSelector | default $pods)) | toJson }}
{{- end -}}
{{- end }}
