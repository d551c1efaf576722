{{- if .Values.tls.issuerRef.name }}
{{- $name := include "cordwood.name" . }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  {{- include "cordwood.metadata" . | nindent 2 }}
spec:
  secretName: {{ include "cordwood.tlsSecret" . }}
  issuerRef:
    {{- toYaml .Values.tls.issuerRef | nindent 4 }}
  # Servers recognize each other by this name.
  commonName: cordwood-server
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  dnsNames:
    - "*.{{ include "cordwood.headlessHost" . }}"
    - {{ include "cordwood.bootstrapHost" . }}
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - {{ $name }}.{{ .Release.Namespace }}
    - {{ $name }}
    # For kubectl port-forward.
    - localhost
    {{- if and .Values.external.enabled .Values.external.domain }}
    - "*.{{ .Values.external.domain }}"
    {{- end }}
    {{- range .Values.tls.dnsNames }}
    - {{ quote . }}
    {{- end }}
  {{- with .Values.tls.ipAddresses }}
  ipAddresses:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
