{{/* The settings that the other resources rely on. None may depend on `replicas`. */}}
{{- define "cordwood.fixedSettings" -}}
{{- $headless := include "cordwood.headlessHost" . -}}
node.id: $(POD_NAME)
data_dir: /var/lib/cordwood
listen.grpc.address: 0.0.0.0:8400
listen.grpc.advertise: $(POD_NAME).{{ $headless }}:8400
listen.peers.address: 0.0.0.0:8402
listen.peers.advertise: $(POD_NAME).{{ $headless }}:8402
listen.kafka.address: 0.0.0.0:9092
listen.kafka.advertise: $(POD_NAME).{{ $headless }}:9092
listen.admin.address: 0.0.0.0:8480
{{- if .Values.schemaRegistry }}
listen.schemas.address: 0.0.0.0:8081
{{- end }}
cluster.expect: {{ .Values.founders }}
gossip.bind: 0.0.0.0:8401
gossip.advertise: $(POD_IP):8401
gossip.discover: {{ $headless }}
gossip.seeds:
  {{- range until (int .Values.founders) }}
  - {{ include "cordwood.name" $ }}-{{ . }}.{{ $headless }}
  {{- end }}
shutdown.wait: {{ .Values.shutdownWaitSeconds }}s
shutdown.grace: 50s
insecure_allow_plaintext: {{ .Values.insecure }}
{{- if .Values.gossip.existingSecret }}
gossip.keys.file: /etc/cordwood/gossip/gossip.keys
gossip.keyring: /var/lib/cordwood/gossip.keyring
{{- end }}
{{- if not .Values.insecure }}
tls.cert: /etc/cordwood/tls/tls.crt
tls.key: /etc/cordwood/tls/tls.key
tls.ca: /etc/cordwood/tls/ca.crt
{{- end }}
{{- if (.Values.serviceAccountTokens).enabled }}
auth.issuers.kubernetes.url: {{ quote .Values.serviceAccountTokens.issuer }}
auth.issuers.kubernetes.audiences: {{ quote .Values.serviceAccountTokens.audience }}
listen.kafka.named.tokens.address: 0.0.0.0:9093
listen.kafka.named.tokens.advertise: $(POD_NAME).{{ $headless }}:9093
listen.kafka.named.tokens.tls.client_auth: none
listen.kafka.named.tokens.sasl.mechanisms: OAUTHBEARER
{{- if not .Values.external.enabled }}
auth.required: true
tls.grpc.client_auth: optional
{{- end }}
{{- end }}
{{- if (.Values.remote).bucket }}
{{- range $key, $value := pick .Values.remote "bucket" "endpoint" "region" "credentials" "encryption" }}
{{- if $value }}
remote.{{ $key }}: {{ quote $value }}
{{- end }}
{{- end }}
{{- with .Values.remote.encryptionKey }}
remote.encryption_key: {{ quote . }}
{{- end }}
{{- if .Values.remote.existingSecret }}
remote.credentials_file: /etc/cordwood/remote/credentials
{{- end }}
{{- end }}
{{- if .Values.external.enabled }}
{{- include "cordwood.externalSettings" .Values.external }}
{{- end }}
{{- end -}}

{{/* Outside clients share the gRPC port with those inside, so that requires authentication too. */}}
{{- define "cordwood.externalSettings" }}
auth.required: true
listen.kafka.named.external.address: 0.0.0.0:9094
listen.kafka.named.external.tls.mode: required
{{- if eq .type "LoadBalancer" }}
listen.kafka.named.external.advertise: $(POD_NAME).{{ .domain }}:9094
{{- else }}
listen.kafka.named.external.advertise: $(HOST_IP):{{ div .nodePorts.firstPod 10 }}$(POD_INDEX)
{{- end }}
{{- if ne .authentication "certificate" }}
listen.kafka.named.external.tls.client_auth: none
listen.kafka.named.external.sasl.mechanisms: {{ eq .authentication "token" | ternary "OAUTHBEARER" "[SCRAM-SHA-256, SCRAM-SHA-512]" }}
tls.grpc.client_auth: optional
{{- else }}
listen.kafka.named.external.tls.client_auth: required
listen.kafka.named.external.sasl.mechanisms: none
tls.grpc.client_auth: required
{{- end }}
{{- end -}}

{{/* The settings that the value `settings` may override. */}}
{{- define "cordwood.defaultSettings" -}}
{{- $memory := toString .Values.resources.limits.memory -}}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 -}}
{{- $unit := regexFind "[kKMGT]i?$" $memory -}}
{{- $bytes := mulf (trimSuffix $unit $memory) (get $units $unit) -}}
memory.limit: {{ divf $bytes $units.Mi | int }}MiB
cluster.name: {{ print (include "cordwood.name" .) "." .Release.Namespace | trunc 64 }}
node.rack: $(POD_ZONE)
listen.admin.advertise: $(POD_NAME).{{ include "cordwood.headlessHost" . }}
{{- if .Values.schemaRegistry }}
listen.schemas.advertise: {{ include "cordwood.name" . }}.{{ .Release.Namespace }}
{{- end }}
{{- if (.Values.serviceAccountTokens).enabled }}
auth.issuers.kubernetes.keys_url: https://kubernetes.default.svc/openid/v1/jwks
auth.issuers.kubernetes.ca: /etc/cordwood/kubernetes/ca.crt
auth.issuers.kubernetes.token_file: /etc/cordwood/kubernetes/token
{{- end }}
metrics.public: {{ not .Values.insecure }}
{{- end -}}

{{/* Adds nested or dotted settings to a dictionary, with the words of each key joined by _. */}}
{{- define "cordwood.flatten" -}}
{{- range $key, $value := .settings -}}
  {{- $path := print $.prefix $key -}}
  {{- $name := regexReplaceAll "[-.]" $path "_" -}}
  {{- if kindIs "map" $value -}}
    {{- include "cordwood.flatten" (dict "settings" $value "prefix" (print $path ".") "into" $.into) -}}
  {{- else if not (kindIs "invalid" $value) -}}
    {{- if hasKey $.into $name -}}
      {{- fail (printf "settings has %s twice, nested and dotted. To override a dotted key, use --set 'settings.%s=VALUE'" $path (replace "." "\\." $path)) -}}
    {{- end -}}
    {{- $text := kindIs "float64" $value | ternary (toJson $value) (join "," $value) -}}
    {{- /* Helm reads an unquoted `off` as false. */ -}}
    {{- if and (eq $text "false") (regexMatch "_(mode|user_id)$" $name) -}}
      {{- $text = "off" -}}
    {{- end -}}
    {{- $_ := set $.into $name $text -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/*
All settings as variables, which makes them part of a pod's revision. With a shared ConfigMap, a
wrong setting would also reach any old pod that restarts while the rollout is halted.
*/}}
{{- define "cordwood.variables" -}}
{{- $defaults := dict -}}
{{- $variables := dict -}}
{{- include "cordwood.flatten" (dict "settings" (include "cordwood.defaultSettings" . | fromYaml) "prefix" "" "into" $defaults) -}}
{{- include "cordwood.flatten" (dict "settings" .Values.settings "prefix" "" "into" $variables) -}}
{{- range $key, $value := include "cordwood.fixedSettings" . | fromYaml -}}
  {{- $name := replace "." "_" $key -}}
  {{- $text := join "," $value -}}
  {{- if ne $text (dig $name $text $variables) -}}
    {{- fail (printf "settings must not contain %s: the chart sets it to %s from its other values" $key $text) -}}
  {{- end -}}
  {{- $_ := set $variables $name $text -}}
{{- end -}}
{{- range $name := keys $defaults $variables | uniq | sortAlpha }}
- name: CORDWOOD_{{ upper $name }}
  value: {{ dig $name (get $defaults $name) $variables | quote }}
{{- end }}
{{- end -}}
