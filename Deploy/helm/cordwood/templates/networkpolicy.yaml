{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "cordwood.name" . }}
  {{- include "cordwood.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "cordwood.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8400}, {port: 8401}, {port: 8401, protocol: UDP}, {port: 8402}]
      from:
        - podSelector:
            matchLabels:
              {{- include "cordwood.selector" . | nindent 14 }}
    {{- /* An empty list gets no rule, since a rule without peers allows all. */}}
    {{- with .Values.networkPolicy.clients }}
    - ports: [{port: 8400}, {port: 9092}{{ if $.Values.schemaRegistry }}, {port: 8081}{{ end }}
      {{- if ($.Values.serviceAccountTokens).enabled }}, {port: 9093}{{ end }}]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- with .Values.networkPolicy.admin }}
    - ports: [{port: 8480}]
      from:
        {{- toYaml . | nindent 8 }}
    {{- end }}
    {{- if .Values.external.enabled }}
    - ports: [{port: 8400}, {port: 9094}]
    {{- end }}
{{- end }}
