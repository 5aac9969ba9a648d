# Nodes that begin the cluster. Do not change it afterwards.
nodes: 3
# Nodes that joined later. Each gets its partitions by `balsa cluster add ID`; drain and remove a node before you
# lower this. See docs/cluster.md.
joined: 0
# With joined nodes an upgrade has two steps, so that only one node is down at a time. This names the nodes that it
# restarts: nodes or joined. helm prints the command of the other step.
restart: nodes
# Whether a node that starts is ready only when it has caught up. Set it to false for an image whose `balsa ready`
# lacks the flag --caught-up.
awaitReplicas: true

image:
  repository: balsa
  tag: "" # appVersion of the chart
  pullPolicy: IfNotPresent

storage:
  size: 10Gi
  className: "" # the cluster's default

# Settings of the server, see docs/configuration.md. For example log-retention-ms: 3d
# With sqs-listen: ":9324", amqp-listen: ":5672" or amqp-management-listen: ":15672" the services have that port too.
settings: {}

# With settings.secure=true a node needs a token to join: `balsa cluster invite` on the first one prints it. It ends after
# an hour, and nodes that have joined need none.
joinToken: ""

# More environment variables of the server.
env: []

# The account of the pods, to which a cloud binds the role for the archive. Without one they use the namespace's default.
serviceAccount:
  create: false
  name: "" # with create: the name of the release
  annotations: {} # such as eks.amazonaws.com/role-arn

# More volumes, such as a Secret with the archive's key, a CA bundle or a share. The server and the restore mount them.
volumes: []
volumeMounts: []
# They run before the restore and the server. The volume of the data directory is called data.
initContainers: []

# Fills empty volumes from a backup before the servers start. It needs a new, empty place as settings.archive. A pod
# that has data, or that has already run, skips it. See docs/install.md.
restore:
  from: "" # the archive of the old cluster
  at: "" # a fixed time; default: the end of the backup, as the first pod finds it
  args: [] # more flags of `balsa restore`, such as --from-key-file=/keys/old.key

resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 2Gi
