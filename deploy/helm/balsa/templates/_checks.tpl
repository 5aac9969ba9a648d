{{- /* Refuses values that cannot do what their author means. */ -}}
{{- define "balsa.checkValues" -}}
{{- $settings := include "balsa.settings" . | fromJson -}}
{{- if and (.Values.ingress).sqs (not (get $settings "sqs-listen")) -}}
{{- fail "ingress.sqs: needs settings.sqs-listen, such as :9324" -}}
{{- end -}}
{{- if and .Values.zones $settings.rack }}{{ fail "zones: takes the rack from the zone: remove settings.rack" }}{{ end -}}

{{- with (.Values.restore).from -}}
{{- if eq (toString $settings.archive | trimSuffix "/") (trimSuffix "/" .) | and (not $.Values.restore.args) -}}
{{- fail "restore.from: is the same as settings.archive: give the restored cluster a new, empty archive" -}}
{{- end -}}
{{- if not (or $settings.archive (contains "BALSA_ARCHIVE\"" (toJson $.Values.env))) -}}
{{- fail "restore.from: needs settings.archive, a new and empty place" -}}
{{- end -}}
{{- end -}}

{{- with (.Values.external).type -}}
{{- $external := $.Values.external -}}
{{- if not (has . (list "NodePort" "LoadBalancer")) -}}
{{- fail (printf "external.type: %v: must be NodePort or LoadBalancer" .) -}}
{{- else if not (include "balsa.protocol" $) -}}
{{- fail "external: the chart must know the protocol: set secure, tls-cert and sasl-mechanisms in settings, not in env" -}}
{{- else if and (eq . "LoadBalancer") (not (contains "{id}" ($external.host | default ""))) -}}
{{- fail "external.host: load balancers need a name for each node, such as balsa-{id}.example.com" -}}
{{- else if and (eq . "NodePort") (mod (int $external.firstNodePort) 10) -}}
{{- fail (printf "external.firstNodePort: %v: must end in 0" $external.firstNodePort) -}}
{{- else if and (eq . "NodePort") (gt (add $.Values.nodes $.Values.joined) 10) -}}
{{- fail "external.type: NodePort serves up to 10 nodes: use LoadBalancer" -}}
{{- end -}}
{{- end -}}

{{- $logins := include "balsa.logins" . -}}
{{- range $name, $value := dict "external.type" (.Values.external).type "ingress.console" (.Values.ingress).console "ingress.sqs" (.Values.ingress).sqs -}}
{{- if and $value (not $logins) (not $.Values.allowAnonymous) -}}
{{- fail (printf "%s: would publish a cluster without logins, where everybody may do everything: set settings.secure=true, or allowAnonymous=true" $name) -}}
{{- end -}}
{{- end -}}
{{- $guarded := or $logins (regexMatch "^(?i)(true|yes|on|y|t|1)$" (toString $settings.authorize)) -}}
{{- if and $guarded (not (include "balsa.secure" .)) (not (hasKey $settings "peer-tls")) (not (regexMatch "\"BALSA_(PEER_TLS|SECURE)\"" (toJson .Values.env))) -}}
{{- fail "settings.peer-tls: must be set with logins or ACLs, or any pod could join the cluster: set settings.secure=true, or peer-tls to required or \"off\"" -}}
{{- end -}}
{{- end }}

{{- /* Refuses a change that would harm the running cluster. nodes=0 stops all nodes, which does no harm. */ -}}
{{- define "balsa.checkChange" -}}
{{- $nodes := int .Values.nodes -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name -}}
{{- $joined := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-joined" .Release.Name) -}}
{{- $before := int (($set.spec).replicas | default 0) -}}
{{- if and $joined .Values.joined (ne (int (($joined.spec).ordinals).start) $nodes) -}}
{{- fail "nodes: must stay as it is while there are joined nodes, whose ids follow on: change joined instead" -}}
{{- end -}}
{{- range untilStep ($nodes | default $before) $before 1 -}}
{{- if not (has (toString .) (toStrings ($.Values.removed | default list))) -}}
{{- fail (printf "nodes: %d would stop node %d. Run `balsa cluster drain %d` and `balsa cluster remove %d`, and add the id to the value removed" $nodes . . .) -}}
{{- end -}}
{{- end -}}
{{- if and (gt $before 1) (include "balsa.secure" .) (include "balsa.wasOpen" .) (not (get (include "balsa.settings" . | fromJson) "peer-tls")) -}}
{{- fail "settings.secure: the nodes restart one by one, so add settings.peer-tls=optional. Set it to required afterwards" -}}
{{- end -}}
{{- if and $before (gt $nodes (mul 2 $before)) (not ($set.status).readyReplicas) -}}
{{- fail "nodes: no node is ready, so the new ones could begin a second cluster: wait, or add fewer" -}}
{{- end -}}
{{- end }}
