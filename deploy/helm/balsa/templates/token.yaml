{{- /* Not in the template of the pods, so that another token restarts no node. */ -}}
{{- with .Values.joinToken }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $.Release.Name }}-join
  labels: {{- include "balsa.labels" $ | nindent 4 }}
data:
  token: {{ b64enc . }}
{{- end }}
