{{- /* A Kafka client must reach each node, so each has a service. Clients begin at "bootstrap", which leads to all. */ -}}
{{- if (.Values.external).type }}
{{- $external := .Values.external }}
{{- range $id := append (until (int (add .Values.nodes .Values.joined)) | toStrings) "bootstrap" }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-{{ $id }}
  labels: {{- include "balsa.labels" $ | nindent 4 }}
  {{- with $external.annotations }}
  annotations: {{ toJson . | replace "{id}" $id }}
  {{- end }}
spec:
  type: {{ $external.type }}
  {{- if and (eq $external.type "NodePort") (not $external.host) }}
  # A certificate has only the address of the pod's own machine.
  externalTrafficPolicy: Local
  {{- end }}
  {{- with $external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector:
    {{- include "balsa.selector" $ | nindent 4 }}
    {{- if ne $id "bootstrap" }}
    apps.kubernetes.io/pod-index: {{ quote $id }}
  # A node leads partitions before its probe has noticed that it is ready.
  publishNotReadyAddresses: true
    {{- end }}
  ports:
  - name: kafka
    port: 9094
    targetPort: outside
    {{- if eq $external.type "NodePort" }}
    nodePort: {{ include "balsa.nodePort" (dict "root" $ "id" $id) }}
    {{- end }}
  {{- if eq $id "bootstrap" }}
  {{- range $name, $port := omit (include "balsa.optionalPorts" $ | fromYaml) "management" }}
  - name: {{ $name }}
    port: {{ $port }}
    targetPort: {{ $name }}
    {{- if eq $external.type "NodePort" }}
    nodePort: {{ include "balsa.nodePort" (dict "root" $ "id" $name) }}
    {{- end }}
  {{- end }}
  {{- end }}
{{- end }}
{{- end }}
