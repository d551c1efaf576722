{{- /* The part that all outside Services share. `host` is the first label of the DNS name. */ -}}
{{- define "cordwood.externalService" -}}
{{- $external := .root.Values.external -}}
{{- $annotations := $external.annotations | default dict | deepCopy -}}
{{- if $external.domain -}}
  {{- $_ := set $annotations "external-dns.alpha.kubernetes.io/hostname" (print .host "." $external.domain) -}}
{{- end -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ .host }}-external
  {{- include "cordwood.metadata" .root | nindent 2 }}
  {{- with $annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $external.type }}
  {{- with $external.trafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  {{- with $external.sourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end -}}

{{- if .Values.external.enabled }}
{{- $name := include "cordwood.name" . }}
{{- $nodePorts := ternary .Values.external.nodePorts dict (eq .Values.external.type "NodePort") }}
{{ include "cordwood.externalService" (dict "root" . "host" $name) }}
  selector:
    {{- include "cordwood.selector" . | nindent 4 }}
  ports:
    - name: kafka
      port: 9094
      targetPort: external
      {{- with $nodePorts }}
      nodePort: {{ .kafka }}
      {{- end }}
    - name: grpc
      port: 8400
      targetPort: grpc
      {{- with $nodePorts }}
      nodePort: {{ .grpc }}
      {{- end }}
{{- range $index := until (int .Values.replicas) }}
---
{{ include "cordwood.externalService" (dict "root" $ "host" (printf "%s-%d" $name $index)) }}
  # A pod that is not ready may still lead partitions.
  publishNotReadyAddresses: true
  selector:
    {{- include "cordwood.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $index }}
  ports:
    - name: kafka
      port: 9094
      targetPort: external
      {{- with $nodePorts }}
      nodePort: {{ add .firstPod $index }}
      {{- end }}
{{- end }}
{{- end }}
