{{- /* Two sets, because nodes that join a cluster start with other flags than those that begin it. "host" is where they
listen for one another. The name of a new pod may not be in DNS yet, so it is empty except for nodes that join: the
others learn their address from it. */ -}}
{{- $begin := dict "role" "nodes" "name" .Release.Name "first" 0 "nodes" .Values.nodes "host" "" "peers" (printf "--peers=%s" (include "balsa.peers" (dict "root" . "ids" true))) }}
{{- $join := dict "role" "joined" "name" (printf "%s-joined" .Release.Name) "first" .Values.nodes "nodes" .Values.joined "host" (printf "$(POD).%s" (include "balsa.domain" .)) "peers" (printf "--join=%s" (include "balsa.peers" (dict "root" .))) }}
{{- $settings := .Values.settings | default dict }}
{{- $restore := .Values.restore | default dict }}
{{- if $restore.from }}
{{- if eq (toString $settings.archive | trimSuffix "/") (trimSuffix "/" $restore.from) | and (not $restore.args) }}
{{- fail "restore.from: is the same as settings.archive: give the restored cluster a new, empty archive" }}
{{- end }}
{{- if not (or $settings.archive (contains "BALSA_ARCHIVE\"" (toJson .Values.env))) }}
{{- fail "restore.from: needs settings.archive, a new and empty place" }}
{{- end }}
{{- end }}
{{- range $set := list $begin $join }}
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
  # A node is ready only when a majority runs, so none may wait for the one before it.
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
      annotations:
        # Another configuration restarts the nodes, one by one.
        checksum/config: {{ $.Values.settings | toJson | sha256sum }}
    spec:
      # A node hands its partitions over before it ends.
      terminationGracePeriodSeconds: 90
      {{- with include "balsa.serviceAccount" $ }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      # balsa does not use the API. IRSA and EKS Pod Identity mount tokens of their own.
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {{- include "balsa.selector" $ | nindent 12 }}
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
        - {{ $set.peers }}
        - {{ printf "--from=%s" $restore.from | quote }}
        {{- with $restore.at }}
        - {{ printf "--at=%v" . | quote }}
        {{- end }}
        {{- range $restore.args }}
        - {{ quote . }}
        {{- end }}
        {{- include "balsa.container" $ | nindent 8 }}
      {{- end }}
      {{- end }}
      containers:
      - name: balsa
        args:
        - server
        - --config=/etc/balsa/balsa.conf
        - --listen=:9092
        - --advertise=$(POD).{{ include "balsa.domain" $ }}:9092
        - --peer-listen={{ $set.host }}:9192
        - --admin-listen=:9292
        - {{ $set.peers }}
        {{- include "balsa.container" $ | nindent 8 }}
        ports:
        - {name: kafka, containerPort: 9092}
        - {name: peers, containerPort: 9192}
        - {name: admin, containerPort: 9292}
        {{- with include "balsa.sqsPort" $ }}
        - {name: sqs, containerPort: {{ . }}}
        {{- end }}
        {{- with include "balsa.amqpPort" $ }}
        - {name: amqp, containerPort: {{ . }}}
        {{- end }}
        {{- with include "balsa.managementPort" $ }}
        - {name: management, containerPort: {{ . }}}
        {{- end }}
        {{- if ne (toString $.Values.awaitReplicas) "false" }}
        # An upgrade goes on when this node has caught up. A restart would not shorten that, so it may take a week.
        startupProbe:
          exec: {command: [balsa, ready, --caught-up, "--admin-listen=:9292"]}
          periodSeconds: 5
          timeoutSeconds: 6
          failureThreshold: 120960
        {{- end }}
        # The command finds out whether the port speaks TLS, which an httpGet probe must be told.
        readinessProbe:
          exec: {command: [balsa, ready, "--admin-listen=:9292"]}
          periodSeconds: 5
          timeoutSeconds: 6
        livenessProbe:
          tcpSocket: {port: admin}
          periodSeconds: 10
          failureThreshold: 6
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
