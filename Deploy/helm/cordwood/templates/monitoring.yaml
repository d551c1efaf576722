{{- define "cordwood.metricsEndpoint" -}}
port: admin
path: /metrics
# The alerts expect this job, and that only `instance` differs between the servers of a cluster.
relabelings:
  - {action: replace, targetLabel: job, replacement: cordwood}
  - {action: replace, targetLabel: release, replacement: {{ .Release.Name | quote }}}
  - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
  - {action: labeldrop, regex: pod}
{{- if not .Values.insecure }}
scheme: https
tlsConfig:
  serverName: {{ include "cordwood.bootstrapHost" . }}
  ca:
    {{- if .Values.tls.trustBundle.configMap }}
    configMap:
      name: {{ .Values.tls.trustBundle.configMap | quote }}
      key: {{ .Values.tls.trustBundle.key | quote }}
    {{- else }}
    secret:
      name: {{ include "cordwood.tlsSecret" . | quote }}
      key: ca.crt
    {{- end }}
{{- end }}
{{- end -}}

{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "cordwood.name" . }}
  {{- include "cordwood.metadata" . | nindent 2 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "cordwood.selector" . | nindent 6 }}
  podMetricsEndpoints:
    {{- $endpoint := include "cordwood.metricsEndpoint" . | fromYaml }}
    {{- $extra := .Values.monitoring.endpoint | default dict }}
    {{- $relabelings := concat $endpoint.relabelings ($extra.relabelings | default list) }}
    {{- mergeOverwrite $endpoint $extra (dict "relabelings" $relabelings) | list | toYaml | nindent 4 }}
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "cordwood.name" . }}
  {{- include "cordwood.metadata" . | nindent 2 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
    {{- $rules := fromYaml .Values.monitoring.alerts }}
    {{- required "monitoring.alerts must be the content of a rule file: use --set-file" $rules.groups | toYaml | nindent 4 }}
{{- end }}
