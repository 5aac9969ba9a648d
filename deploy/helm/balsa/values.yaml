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
# With sqs-listen: ":9324" the services have that port too.
settings: {}

# With settings.secure=true a node needs a token to join: `balsa cluster invite` on the first one prints it. It ends after
# an hour, and nodes that have joined need none.
joinToken: ""

# More environment variables of the server.
env: []

resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 2Gi
