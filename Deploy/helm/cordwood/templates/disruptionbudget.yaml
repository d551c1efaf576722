apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "cordwood.name" . }}
  {{- include "cordwood.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "cordwood.selector" . | nindent 6 }}
