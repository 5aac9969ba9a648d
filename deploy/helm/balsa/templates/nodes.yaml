{{- include "balsa.checkValues" . }}
{{- include "balsa.checkChange" . }}
{{- $peers := printf "--peers=%s" (include "balsa.peers" (dict "root" . "ids" true)) }}
{{- $first := dict "role" "nodes" "name" .Release.Name "first" 0 "nodes" .Values.nodes "args" (list $peers) }}
{{- /* A joined node learns its own address from --peers, because its name may not be in DNS when it starts. */ -}}
{{- $join := list (printf "%s,$(BALSA_NODE_ID)@$(POD).%s:9192" $peers (include "balsa.domain" .)) (printf "--join=%s" (include "balsa.peers" (dict "root" .))) }}
{{- $second := dict "role" "joined" "name" (printf "%s-joined" .Release.Name) "first" .Values.nodes "nodes" .Values.joined "args" $join }}
{{- $restore := .Values.restore | default dict }}
{{- range $set := list $first $second }}
{{- if $set.nodes }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $set.name }}
  labels: {{- include "balsa.labels" $ | nindent 4 }}
spec:
  replicas: {{ $set.nodes }}
  {{- if $set.first }}
  ordinals:
    start: {{ $set.first }}
  {{- end }}
  serviceName: {{ $.Release.Name }}-nodes
  # A new cluster begins only when all nodes run, so none may wait for the one before it.
  podManagementPolicy: Parallel
  # Each set restarts one pod at a time, but two sets would restart two. So an upgrade holds one set back.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      partition: {{ if eq $set.role (include "balsa.restart" $) }}0{{ else }}{{ add $set.first $set.nodes }}{{ end }}
  # The other nodes need a moment to learn that a node has caught up.
  minReadySeconds: 5
  selector:
    matchLabels:
      {{- include "balsa.selector" $ | nindent 6 }}
      balsa/set: {{ $set.name }}
  template:
    metadata:
      labels:
        {{- include "balsa.labels" $ | nindent 8 }}
        balsa/set: {{ $set.name }}
        {{- range $name, $value := $.Values.podLabels }}
        {{ $name }}: {{ quote $value }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: balsa
        # Another configuration restarts the nodes, one by one.
        checksum/config: {{ $.Values.settings | toJson | sha256sum }}
        {{- range $name, $value := $.Values.podAnnotations }}
        {{ $name }}: {{ quote $value }}
        {{- end }}
    spec:
      # A node hands its partitions over before it ends.
      terminationGracePeriodSeconds: 90
      {{- include "balsa.pod" $ | nindent 6 }}
      {{- with $.Values.affinity }}
      affinity: {{ toJson . }}
      {{- end }}
      topologySpreadConstraints: {{- include "balsa.spread" $ | trim | nindent 6 }}
      {{- $restores := and $restore.from (eq $set.role "nodes") }}
      {{- if or $.Values.initContainers $restores }}
      initContainers:
      {{- with $.Values.initContainers }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- if $restores }}
      - name: restore
        args:
        - restore
        - --if-needed
        - --config=/etc/balsa/balsa.conf
        - {{ $peers }}
        - {{ printf "--from=%s" $restore.from | quote }}
        {{- with $restore.at }}
        - {{ printf "--at=%v" . | quote }}
        {{- end }}
        {{- range $restore.args }}
        - {{ quote . }}
        {{- end }}
        {{- include "balsa.nodeContainer" $ | nindent 8 }}
      {{- end }}
      {{- end }}
      containers:
      - name: balsa
        args:
        - server
        - --config=/etc/balsa/balsa.conf
        {{- include "balsa.listeners" $ | nindent 8 }}
        - --peer-listen=:9192
        - --admin-listen=:9292
        {{- toYaml $set.args | nindent 8 }}
        {{- include "balsa.nodeContainer" $ | nindent 8 }}
        ports:
        - {name: kafka, containerPort: 9092}
        - {name: peers, containerPort: 9192}
        - {name: admin, containerPort: 9292}
        {{- if ($.Values.external).type }}
        - {name: outside, containerPort: 9094}
        {{- end }}
        {{- range $name, $port := include "balsa.optionalPorts" $ | fromYaml }}
        - {name: {{ $name }}, containerPort: {{ $port }}}
        {{- end }}
        {{- include "balsa.probes" $ | nindent 8 }}
      volumes:
      - name: config
        configMap: {name: {{ $.Release.Name }}}
      {{- with $.Values.volumes }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      {{- with $.Values.storage.className }}
      storageClassName: {{ . }}
      {{- end }}
      resources:
        requests:
          storage: {{ $.Values.storage.size }}
{{- end }}
{{- end }}
