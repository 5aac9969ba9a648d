{{- /* Two sets, because nodes that join a cluster start with other flags than those that begin it. "host" is where they
listen for one another. The name of a new pod may not be in DNS yet, so it is empty except for nodes that join: the
others learn their address from it. */ -}}
{{- $begin := dict "role" "nodes" "name" .Release.Name "first" 0 "nodes" .Values.nodes "host" "" "peers" (printf "--peers=%s" (include "balsa.peers" (dict "root" . "ids" true))) }}
{{- $join := dict "role" "joined" "name" (printf "%s-joined" .Release.Name) "first" .Values.nodes "nodes" .Values.joined "host" (printf "$(POD).%s" (include "balsa.domain" .)) "peers" (printf "--join=%s" (include "balsa.peers" (dict "root" .))) }}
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
      containers:
      - name: balsa
        image: {{ include "balsa.image" $ }}
        imagePullPolicy: {{ $.Values.image.pullPolicy }}
        args:
        - server
        - --config=/etc/balsa/balsa.conf
        - --listen=:9092
        - --advertise=$(POD).{{ include "balsa.domain" $ }}:9092
        - --peer-listen={{ $set.host }}:9192
        - --admin-listen=:9292
        - {{ $set.peers }}
        env:
        - name: POD
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: BALSA_NODE_ID
          valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
        - name: BALSA_JOIN_TOKEN
          valueFrom: {secretKeyRef: {name: {{ $.Release.Name }}-join, key: token, optional: true}}
        {{- with $.Values.env }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        ports:
        - {name: kafka, containerPort: 9092}
        - {name: peers, containerPort: 9192}
        - {name: admin, containerPort: 9292}
        {{- with include "balsa.sqsPort" $ }}
        - {name: sqs, containerPort: {{ . }}}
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
        resources: {{- toYaml $.Values.resources | nindent 10 }}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts:
        - {name: data, mountPath: /var/lib/balsa}
        - {name: config, mountPath: /etc/balsa}
      volumes:
      - name: config
        configMap: {name: {{ $.Release.Name }}}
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
