{{- /* `helm test` succeeds when the cluster is healthy with all its nodes. It connects as a client does. */ -}}
{{- $secure := include "balsa.secure" . }}
{{- $ownCertificate := get (include "balsa.settings" . | fromJson) "tls-cert" }}
{{- $logsIn := and $secure (not (include "balsa.selfMade" .)) (not $ownCertificate) }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}-status
  labels:
    app.kubernetes.io/managed-by: {{ .Release.Service }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  {{- include "balsa.pod" . | nindent 2 }}
  containers:
  - name: status
    {{- include "balsa.container" . | nindent 4 }}
    resources: {requests: {cpu: 50m, memory: 64Mi}, limits: {memory: 256Mi}}
    {{- if or $logsIn (eq (include "balsa.protocol" .) "PLAINTEXT") }}
    args:
    - cluster
    - status
    - --brokers={{ .Release.Name }}.{{ .Release.Namespace }}.svc:9092
    - --nodes={{ add .Values.nodes .Values.joined }}
    - --wait=1m
    {{- else }}
    # Without credentials, it can only ask whether the service leads to a node that is ready.
    args: [ready, --caught-up, "--admin-listen={{ .Release.Name }}.{{ .Release.Namespace }}.svc:9292"]
    {{- end }}
    {{- if $logsIn }}
    env:
    - {name: BALSA_USER, value: admin}
    - name: BALSA_PASSWORD
      valueFrom: {secretKeyRef: {name: {{ include "balsa.secret" (dict "root" . "kind" "admin") }}, key: password}}
    - {name: BALSA_CA_FILE, value: /ca/{{ (.Values.secrets).authority | empty | ternary "ca.crt" "authority.pem" }}}
    volumeMounts: [{name: ca, mountPath: /ca}]
  volumes:
  - name: ca
    secret: {secretName: {{ (.Values.secrets).authority | default (printf "%s-ca" .Release.Name) }}}
    {{- end }}
