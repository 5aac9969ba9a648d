{{- $ingress := .Values.ingress | default dict }}
{{- with compact (list $ingress.console $ingress.sqs) }}
{{- $annotations := deepCopy ($ingress.annotations | default dict) }}
{{- if hasSuffix "SSL" (include "balsa.protocol" $) }}
{{- $annotations = merge $annotations (dict "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS") }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $.Release.Name }}
  labels: {{- include "balsa.labels" $ | nindent 4 }}
  annotations: {{ toJson $annotations }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if $ingress.tlsSecret }}
  tls:
  - {hosts: {{ toJson . }}, secretName: {{ quote $ingress.tlsSecret }}}
  {{- end }}
  rules:
  {{- range $port, $host := dict "admin" $ingress.console "sqs" $ingress.sqs }}
  {{- if $host }}
  - host: {{ quote $host }}
    http:
      paths:
      - path: /
        pathType: Prefix
        backend: {service: {name: {{ $.Release.Name }}, port: {name: {{ $port }}}}}
  {{- end }}
  {{- end }}
{{- end }}
