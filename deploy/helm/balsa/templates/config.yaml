apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "balsa.labels" . | nindent 4 }}
data:
  balsa.conf: |
    {{- range $name, $value := .Values.settings }}
    {{- /* JSON is YAML, and keeps lists, maps and large numbers as they are. */}}
    {{ $name }}: {{ toJson $value }}
    {{- end }}
