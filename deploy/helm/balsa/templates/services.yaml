{{- /* The ports of both services. Ingress controllers read appProtocol. */ -}}
{{- define "balsa.ports" -}}
{{- $https := hasSuffix "SSL" (include "balsa.protocol" .) -}}
- {name: kafka, port: 9092, targetPort: kafka}
- {name: admin, port: 9292, targetPort: admin{{ if $https }}, appProtocol: https{{ end }}}
{{- range $name, $port := include "balsa.optionalPorts" . | fromYaml }}
- {name: {{ $name }}, port: {{ $port }}, targetPort: {{ $name }}{{ if and $https (ne $name "amqp") }}, appProtocol: https{{ end }}}
{{- end }}
{{- end -}}

# Clients begin at this address and learn those of the nodes.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "balsa.labels" . | nindent 4 }}
spec:
  selector: {{- include "balsa.selector" . | nindent 4 }}
  ports:
  {{- include "balsa.ports" . | nindent 2 }}
---
# Gives each node an address of its own.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{- include "balsa.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Nodes must find one another before they are ready.
  publishNotReadyAddresses: true
  selector: {{- include "balsa.selector" . | nindent 4 }}
  ports:
  {{- include "balsa.ports" . | nindent 2 }}
  - {name: peers, port: 9192, targetPort: peers}
