apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "cordwood.name" . }}
  {{- include "cordwood.metadata" . | nindent 2 }}
spec:
  # Two servers need each other.
  maxUnavailable: {{ eq (int .Values.replicas) 2 | ternary 0 1 }}
  selector:
    matchLabels:
      {{- include "cordwood.selector" . | nindent 6 }}
