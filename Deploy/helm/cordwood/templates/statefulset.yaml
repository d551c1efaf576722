{{- include "cordwood.check" . -}}
{{- $scheme := ternary "HTTP" "HTTPS" .Values.insecure -}}
{{- /* JSON writes a numeric tag without an exponent. */ -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion | toJson | trimAll "\"" -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "cordwood.name" . }}
  {{- include "cordwood.metadata" . | nindent 2 }}
  annotations:
    cordwood/founders: {{ .Values.founders | quote }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "cordwood.name" . }}-headless
  # No pod is ready without a majority, so an ordered start would wait forever.
  podManagementPolicy: Parallel
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      {{- include "cordwood.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "cordwood.selector" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- if or (.Values.serviceAccount).annotations (.Values.serviceAccount).existingName }}
      serviceAccountName: {{ .Values.serviceAccount.existingName | default (include "cordwood.name" .) | quote }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add .Values.shutdownWaitSeconds 60 }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 8400
        runAsGroup: 8400
        fsGroup: 8400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      {{- if .Values.onePodPerNode }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "cordwood.selector" . | nindent 18 }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          # DoNotSchedule would rule out nodes without a zone.
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "cordwood.selector" . | nindent 14 }}
      {{- range $key, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
      {{- if $value }}
      {{- dict $key $value | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - {{ kindIs "map" . | ternary . (dict "name" .) | toJson }}
        {{- end }}
      {{- end }}
      containers:
        - name: cordwood
          image: "{{ .Values.image.repository }}:{{ $tag }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [serve]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_INDEX
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: POD_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: HOST_IP
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
            {{- include "cordwood.variables" . | trim | nindent 12 }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: grpc, containerPort: 8400}
            - {name: gossip, containerPort: 8401}
            - {name: peers, containerPort: 8402}
            - {name: admin, containerPort: 8480}
            - {name: kafka, containerPort: 9092}
            {{- if (.Values.serviceAccountTokens).enabled }}
            - {name: tokens, containerPort: 9093}
            {{- end }}
            {{- if .Values.schemaRegistry }}
            - {name: schemas, containerPort: 8081}
            {{- end }}
            {{- if .Values.external.enabled }}
            - {name: external, containerPort: 9094}
            {{- end }}
          {{- if semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version }}
          lifecycle:
            # Services send new connections until the removal of the endpoint has spread.
            preStop: {sleep: {seconds: 5}}
          {{- end }}
          livenessProbe:
            httpGet: {path: /livez, port: admin, scheme: {{ $scheme }}}
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
            # A server that hangs has no use for the pod's long grace period.
            terminationGracePeriodSeconds: 30
          readinessProbe:
            # A server with a full disk still serves reads and deletions.
            httpGet: {path: "/readyz?exclude=full", port: admin, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          # A mount with subPath would not receive renewed certificates.
          volumeMounts:
            - {name: data, mountPath: /var/lib/cordwood}
            {{- if not .Values.insecure }}
            - {name: tls, mountPath: /etc/cordwood/tls, readOnly: true}
            {{- end }}
            {{- if .Values.gossip.existingSecret }}
            - {name: gossip, mountPath: /etc/cordwood/gossip, readOnly: true}
            {{- end }}
            {{- if (.Values.serviceAccountTokens).enabled }}
            - {name: kubernetes, mountPath: /etc/cordwood/kubernetes, readOnly: true}
            {{- end }}
            {{- if (.Values.remote).existingSecret }}
            - {name: remote, mountPath: /etc/cordwood/remote, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- if or .Values.gossip.existingSecret (.Values.remote).existingSecret .Values.extraVolumes }}
      volumes:
        {{- if not .Values.insecure }}
        - name: tls
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: {{ include "cordwood.tlsSecret" . | quote }}
                  items:
                    - {key: tls.crt, path: tls.crt}
                    - {key: tls.key, path: tls.key}
              {{- if .Values.tls.trustBundle.configMap }}
              - configMap:
                  name: {{ .Values.tls.trustBundle.configMap | quote }}
                  items:
                    - {key: {{ .Values.tls.trustBundle.key | quote }}, path: ca.crt}
              {{- else }}
                    - {key: ca.crt, path: ca.crt}
              {{- end }}
        {{- end }}
        {{- if .Values.gossip.existingSecret }}
        - name: gossip
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: {{ .Values.gossip.existingSecret | quote }}
                  items:
                    - {key: {{ .Values.gossip.key | quote }}, path: gossip.keys}
        {{- end }}
        {{- if (.Values.serviceAccountTokens).enabled }}
        - name: kubernetes
          projected:
            defaultMode: 0440
            sources:
              - serviceAccountToken: {path: token}
              - configMap:
                  name: kube-root-ca.crt
                  items:
                    - {key: ca.crt, path: ca.crt}
        {{- end }}
        {{- if (.Values.remote).existingSecret }}
        - name: remote
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: {{ .Values.remote.existingSecret | quote }}
                  items:
                    - {key: {{ .Values.remote.key | default "credentials" | quote }}, path: credentials}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
