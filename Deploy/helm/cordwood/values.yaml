# docs/guides/kubernetes.md shows these values in use. An installation must choose one of
# tls.existingSecret, tls.issuerRef.name and insecure.

image:
  repository: cordwood
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# The number of servers. Changing it restarts no pod.
replicas: 3
# The number of pods that found the cluster together. It cannot change after the installation.
founders: 3
# To lower replicas, drain and remove the highest servers, then set this to the new number.
drainedTo: 0

tls:
  # A Secret with tls.crt, tls.key and, unless there is a trust bundle, ca.crt.
  existingSecret: ""
  # A cert-manager issuer for this cluster alone: anyone who can use it can impersonate a server.
  issuerRef:
    name: ""
    kind: Issuer
    group: cert-manager.io
  # Further names and addresses for the issued certificate.
  dnsNames: []
  ipAddresses: []
  # A ConfigMap with the trusted CAs, in place of the Secret's ca.crt.
  trustBundle:
    configMap: ""
    key: ca.crt

gossip:
  # A Secret with the key that encrypts gossip. It is required with TLS.
  existingSecret: ""
  key: gossip.keys

# Plaintext: anyone who reaches a pod can read, write and delete all records.
insecure: false

# Pods log in with tokens of their service accounts, for Kafka on port 9093. It requires TLS.
# Every pod can get such a token, so enforce access rules first.
serviceAccountTokens:
  enabled: false
  # The field `issuer` of: kubectl get --raw /.well-known/openid-configuration
  issuer: https://kubernetes.default.svc.cluster.local
  # The audience of the tokens that clients project.
  audience: cordwood

# An S3 bucket for old records and restore points. Further remote.* keys go into `settings`.
remote:
  bucket: ""
  # The default is Amazon S3.
  endpoint: ""
  # The default is us-east-1.
  region: ""
  # Server-side encryption: AES256, aws:kms or aws:kms:dsse. The default is that of the bucket.
  encryption: ""
  # The id, alias or ARN of the KMS key. The default is the store's default key.
  encryptionKey: ""
  # file, web-identity, container or instance.
  credentials: file
  # For file: a Secret whose `key` is an AWS credentials file, or has the lines
  # AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=...
  existingSecret: ""
  key: credentials

# The pods' service account, for web-identity and container. Set at most one of the two values.
serviceAccount:
  # Creates an account with these annotations, such as eks.amazonaws.com/role-arn.
  annotations: {}
  # Uses an account that exists.
  existingName: ""

# Server settings, such as `log.level: debug`; see docs/reference/settings.md.
# Values may contain $(POD_NAME), $(POD_INDEX), $(POD_IP) and $(HOST_IP).
settings: {}

# The claim of each pod. Kubernetes does not allow changing these values in a StatefulSet.
storage:
  size: 20Gi
  # The default is the cluster's default class.
  className: ""

# A CPU limit would delay heartbeats. The memory limit becomes the servers' memory.limit.
resources:
  requests:
    cpu: 500m
  limits:
    memory: 2Gi

# How long a terminating server keeps serving while a partition needs it for its majority. The
# pod's grace period is a minute longer.
shutdownWaitSeconds: 300

# Kafka and gRPC for clients outside Kubernetes. It requires TLS.
external:
  enabled: false
  # LoadBalancer or NodePort.
  type: LoadBalancer
  # The Services' externalTrafficPolicy. With Local, servers see the addresses of clients.
  trafficPolicy: ""
  # certificate, password for SCRAM, or token for OAUTHBEARER.
  authentication: certificate
  # LoadBalancer: servers advertise POD.DOMAIN:9094.
  domain: ""
  # LoadBalancer: the networks that may connect; all by default.
  sourceRanges: []
  # NodePort: servers advertise their node's address, and firstPod plus the pod's index. That
  # number must end in 0, and allows ten pods.
  nodePorts:
    kafka: 30094
    grpc: 30084
    firstPod: 30100
  # Annotations of the Services.
  annotations: {}

# Serves the API of the schema registry on port 8081 of the Service, inside the cluster.
schemaRegistry: false

# Allows replication and gossip only between the servers. The lists take NetworkPolicy peers; the
# default is all pods of the namespace. With `external`, its ports are open to all.
networkPolicy:
  enabled: false
  # Kafka, gRPC and the schema registry.
  clients:
    - podSelector: {}
  # Metrics and the console.
  admin:
    - podSelector: {}

# Resources for the Prometheus Operator.
monitoring:
  podMonitor: false
  # Further fields of the PodMonitor's endpoint, such as interval or basicAuth.
  endpoint: {}
  # A rule file for a PrometheusRule: --set-file monitoring.alerts=Deploy/prometheus/alerts.yaml
  alerts: ""
  # The labels by which your Prometheus selects both resources.
  labels: {}

# With false, pods may share a node, whose failure can then stop the cluster.
onePodPerNode: true
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}
# Further variables of the servers, such as HTTPS_PROXY and NO_PROXY for the bucket.
extraEnv: []
# For files that settings name, such as auth.casbin.policy.
extraVolumes: []
extraVolumeMounts: []

clusterDomain: cluster.local
# The name of the StatefulSet. The default is that of the release, followed by -cordwood unless it
# contains that word.
fullnameOverride: ""
