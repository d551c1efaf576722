apiVersion: v1
kind: Service
metadata:
  name: {{ include "cordwood.name" . }}-headless
  {{- include "cordwood.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  # Servers must find each other to become ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "cordwood.selector" . | nindent 4 }}
  ports:
    - {name: grpc, port: 8400, targetPort: grpc}
    - {name: gossip, port: 8401, targetPort: gossip}
    - {name: peers, port: 8402, targetPort: peers}
    - {name: admin, port: 8480, targetPort: admin}
    - {name: kafka, port: 9092, targetPort: kafka}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "cordwood.name" . }}
  {{- include "cordwood.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "cordwood.selector" . | nindent 4 }}
  ports:
    - {name: grpc, port: 8400, targetPort: grpc}
    - {name: kafka, port: 9092, targetPort: kafka}
    {{- if (.Values.serviceAccountTokens).enabled }}
    - {name: tokens, port: 9093, targetPort: tokens}
    {{- end }}
    {{- if .Values.schemaRegistry }}
    - {name: schemas, port: 8081, targetPort: schemas}
    {{- end }}
