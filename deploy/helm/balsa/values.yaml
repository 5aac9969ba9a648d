# docs/kubernetes.md of balsa's manual explains these values with examples.

# The number of nodes. Raise it to grow the cluster.
nodes: 3
# The ids of nodes that you have drained and removed. The chart refuses to lower `nodes` without them.
removed: []

image:
  repository: balsa
  tag: "" # default: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: [] # such as [{name: registry}]

storage:
  size: 10Gi
  className: "" # default: the cluster's default class

resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 2Gi

# The server's settings, see docs/configuration.md. For example:
#   secure: true          TLS, logins and ACLs
#   sqs-listen: ":9324"   the services get this port too, as with amqp-listen, amqp-management-listen
#                         and registry-listen
#   log-retention-ms: 3d
settings: {}

# With settings.secure, the chart makes these Secrets, unless you name your own. Argo CD and
# `helm template` need your own.
secrets:
  admin: "" # with the key password; default: RELEASE-admin
  authority: "" # with the key authority.pem, a CA and its private key; default: RELEASE-authority

# Access for clients outside of Kubernetes. Each node gets a service, and RELEASE-bootstrap leads to all.
external:
  type: "" # NodePort or LoadBalancer
  # The name that clients are told. {id} stands for a node's id, or for the word bootstrap.
  # Default with NodePort: the address of the pod's machine.
  host: ""
  # The port of node 0, which must end in 0. The three ports before it lead to all nodes: AMQP, SQS and Kafka.
  firstNodePort: 31090
  annotations: {} # of the services; {id} works here too
  sourceRanges: [] # who may connect to the load balancers

# An Ingress for the parts that speak HTTP. It exists if you name a host.
ingress:
  console: "" # a host name
  sqs: "" # a host name; needs settings.sqs-listen
  className: ""
  annotations: {}
  tlsSecret: "" # with the certificate of these names

# Lets `external` and `ingress` publish a cluster without logins. Whoever reaches it may then do everything.
allowAnonymous: false

# More names under which clients reach the nodes. The console answers to them, and the certificates have them.
extraNames: []
clusterDomain: cluster.local

# Spreads the pods evenly over zones. From Kubernetes 1.35 on, it also spreads each partition's replicas.
zones: false
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: [] # default: over machines where possible, and over zones with `zones`
priorityClassName: ""
podLabels: {}
podAnnotations: {}
# The ids of the pods' user. On OpenShift, set all three to null.
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532

# The account of the pods, to which a cloud binds the role for the archive. Default: that of the namespace.
serviceAccount:
  create: false
  name: "" # default with create: the name of the release
  annotations: {} # such as eks.amazonaws.com/role-arn

# More variables and volumes for the server and the restore, such as the archive's credentials and its key.
env: []
volumes: []
volumeMounts: []
# They run before the restore and the server. The volume of the data directory is called data.
initContainers: []

# Fills empty volumes from a backup. It needs a new, empty place as settings.archive.
restore:
  from: "" # the archive of the old cluster
  at: "" # a fixed time; default: the end of the backup
  args: [] # more flags of `balsa restore`, such as --from-key-file=/keys/old.key

# A new release needs none of the values below.

# A token from `balsa cluster invite`, for a secure cluster whose CA is in no Secret.
joinToken: ""
# More nodes, in a second StatefulSet. If you have such nodes, grow by raising this, and leave `nodes` as it is.
joined: 0
# With joined nodes, an upgrade restarts one set: nodes or joined. Helm prints the command for the other.
restart: nodes
