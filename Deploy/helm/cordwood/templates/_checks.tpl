{{/* The rules between values. values.schema.json checks each value by itself. */}}
{{- define "cordwood.check" -}}
{{- $name := include "cordwood.name" . -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,49}$" $name) -}}
  {{- fail (printf "the name %s must begin with a letter and have at most 50 letters, digits and hyphens: set fullnameOverride" $name) -}}
{{- end -}}
{{- range $label, $_ := include "cordwood.selector" . | fromYaml -}}
  {{- if hasKey ($.Values.podLabels | default dict) $label -}}
    {{- fail (printf "podLabels must not contain %s: the Services select pods by it" $label) -}}
  {{- end -}}
{{- end -}}
{{- include "cordwood.checkSecurity" .Values -}}
{{- include "cordwood.checkSize" . -}}
{{- include "cordwood.checkRemote" .Values -}}
{{- range .Values.extraEnv -}}
  {{- if hasPrefix "CORDWOOD_" .name -}}
    {{- fail (printf "extraEnv must not contain %s: use settings" .name) -}}
  {{- end -}}
{{- end -}}
{{- if .Values.external.enabled -}}
  {{- include "cordwood.checkExternal" .Values -}}
{{- end -}}
{{- end -}}

{{- define "cordwood.checkSecurity" -}}
{{- if ne 1 (list .tls.existingSecret .tls.issuerRef.name .insecure | compact | len) -}}
  {{- fail "set exactly one of tls.existingSecret, tls.issuerRef.name (cert-manager) and insecure=true" -}}
{{- end -}}
{{- if not (or .insecure .gossip.existingSecret) -}}
  {{- fail "TLS needs gossip.existingSecret. Create it with: openssl rand -base64 32 | kubectl create secret generic NAME --from-file=gossip.keys=/dev/stdin" -}}
{{- end -}}
{{- if and .insecure (.serviceAccountTokens).enabled -}}
  {{- fail "serviceAccountTokens requires TLS: set tls.existingSecret or tls.issuerRef.name in place of insecure" -}}
{{- end -}}
{{- if and .insecure .tls.trustBundle.configMap -}}
  {{- fail "tls.trustBundle has no effect with insecure=true" -}}
{{- end -}}
{{- if and (or .tls.dnsNames .tls.ipAddresses) (not .tls.issuerRef.name) -}}
  {{- fail "tls.dnsNames and tls.ipAddresses need tls.issuerRef.name: the chart cannot add them to an existing certificate" -}}
{{- end -}}
{{- end -}}

{{- define "cordwood.checkRemote" -}}
{{- $remote := .remote | default dict -}}
{{- $account := .serviceAccount | default dict -}}
{{- $source := $remote.credentials | default "file" -}}
{{- if and $account.annotations $account.existingName -}}
  {{- fail "set only one of serviceAccount.annotations and serviceAccount.existingName" -}}
{{- else if not $remote.bucket -}}
  {{- if or $remote.endpoint $remote.region $remote.encryption $remote.encryptionKey $remote.existingSecret (ne $source "file") -}}
    {{- fail "the values of remote have no effect without remote.bucket" -}}
  {{- end -}}
{{- else if and (eq $source "file") (not $remote.existingSecret) -}}
  {{- fail "remote.bucket needs remote.existingSecret, or another source in remote.credentials" -}}
{{- else if and (ne $source "file") $remote.existingSecret -}}
  {{- fail (printf "remote.existingSecret has no effect with remote.credentials=%s" $source) -}}
{{- else if and (eq $source "web-identity") (not (or $account.annotations $account.existingName)) -}}
  {{- fail "remote.credentials=web-identity needs serviceAccount.annotations or serviceAccount.existingName" -}}
{{- else if and $remote.encryptionKey (not (hasPrefix "aws:kms" (toString $remote.encryption))) -}}
  {{- fail "remote.encryptionKey needs remote.encryption=aws:kms or aws:kms:dsse" -}}
{{- else if and (hasPrefix "http:" (toString $remote.endpoint)) (not .insecure) -}}
  {{- fail "remote.endpoint must use https, except with insecure=true" -}}
{{- end -}}
{{- end -}}

{{- define "cordwood.checkSize" -}}
{{- $name := include "cordwood.name" . -}}
{{- $replicas := int .Values.replicas -}}
{{- $founders := int .Values.founders -}}
{{- $drainedTo := int .Values.drainedTo -}}
{{- if lt $replicas $founders -}}
  {{- fail (printf "replicas (%d) must be at least founders (%d)" $replicas $founders) -}}
{{- end -}}
{{- /* A value that is left over would approve a later decrease. */ -}}
{{- if and $drainedTo (ne $drainedTo $replicas) -}}
  {{- fail (printf "drainedTo (%d) must equal replicas (%d), or be 0" $drainedTo $replicas) -}}
{{- end -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
  {{- $installed := dig "metadata" "annotations" "cordwood/founders" $founders . | int -}}
  {{- if ne $installed $founders -}}
    {{- fail (printf "founders must stay %d: change replicas to resize the cluster" $installed) -}}
  {{- end -}}
  {{- if and (lt $replicas (int .spec.replicas)) (not $drainedTo) -}}
    {{- fail (printf "lowering replicas from %d to %d would stop servers that may hold records. Run `cordwood cluster drain POD --wait` and `cordwood cluster remove POD --yes` for %s-%d and higher, then set drainedTo=%d" (int .spec.replicas) $replicas $name $replicas $replicas) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "cordwood.checkExternal" -}}
{{- if .insecure -}}
  {{- fail "external requires TLS: set tls.existingSecret or tls.issuerRef.name in place of insecure" -}}
{{- end -}}
{{- $ports := .external.nodePorts -}}
{{- $podPorts := untilStep (int $ports.firstPod) (add $ports.firstPod 10 | int) 1 -}}
{{- if eq .external.type "LoadBalancer" -}}
  {{- $_ := required "external.type=LoadBalancer needs external.domain: servers advertise POD.DOMAIN" .external.domain -}}
{{- else if or .external.domain .external.sourceRanges -}}
  {{- fail "external.domain and external.sourceRanges have no effect with external.type=NodePort" -}}
{{- else if ne 12 (concat $podPorts (list (int $ports.kafka) (int $ports.grpc)) | uniq | len) -}}
  {{- fail "external.nodePorts overlap: kafka, grpc and the ten ports from firstPod on must differ" -}}
{{- else if gt (int .replicas) 10 -}}
  {{- fail "external.type=NodePort allows at most 10 replicas: the last digit of a port is the pod's index" -}}
{{- else if and .tls.issuerRef.name (not .tls.ipAddresses) -}}
  {{- fail "external.type=NodePort needs the addresses of the nodes in tls.ipAddresses" -}}
{{- end -}}
{{- end -}}
