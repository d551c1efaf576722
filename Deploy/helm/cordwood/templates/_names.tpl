{{- define "cordwood.name" -}}
{{- $suffix := ternary "" "-cordwood" (contains "cordwood" .Release.Name) -}}
{{- .Values.fullnameOverride | default (print .Release.Name $suffix) -}}
{{- end -}}

{{- define "cordwood.bootstrapHost" -}}
{{ include "cordwood.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "cordwood.headlessHost" -}}
{{ include "cordwood.name" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "cordwood.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (print (include "cordwood.name" .) "-tls") }}
{{- end -}}

{{- define "cordwood.selector" -}}
app.kubernetes.io/name: cordwood
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* The namespace and the labels of every resource. Further labels may follow. */}}
{{- define "cordwood.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "cordwood.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
  helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
{{- end -}}
