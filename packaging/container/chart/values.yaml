# The image of a release, or one that you built from packaging/container/Dockerfile. The default
# tag is the version of the chart.
image:
  repository: jeton
  tag: ""

# Every link begins with it: https://HOST or https://HOST:PORT.
publicUrl: https://vpn.example.com

# Secret of the type kubernetes.io/tls with a certificate for that host.
tlsSecret: jeton-tls

# Secret whose key `secret` contains the cluster's shared secret (`openssl rand -hex 32`). With it,
# pods join and become voters by themselves. Without it, you invite and promote each pod.
clusterSecret: ""

# The pods with a volume: voters (3 survive the loss of one), and further pods that do not vote.
voters: 3
learners: 0

# Download nodes, which have no volume and no signing key. They hold the cluster's other keys, so you
# must trust them like the voters. They run only with clusterSecret.
downloads:
  replicas: 2
  # With maxReplicas, an autoscaler runs between `replicas` and that many pods.
  autoscaling:
    maxReplicas: 0
    targetCPUUtilizationPercentage: 70
  # Variables for these pods only. They take all shared settings from the voters.
  settings: {}
  # The default is `resources` below.
  resources: {}

# Secret with the signing keys. Without it, `jeton init` creates them on the first pod's volume.
keysSecret: ""

# The files in that Secret: the private key that signs, and all trusted public keys.
# If you mint only on other machines, set profile.signing to "".
keys:
  profile:
    signing: profile.pem
    trusted: [profile.pub.pem]
  admin:
    signing: admin.pem
    trusted: [admin.pub.pem]

# Whether the admin pages, the API and single sign-on mint links, with keys.profile.signing.
adminMinting: false

# Where profiles come from, and all other settings, as variables: `jeton config example`
# lists them, and JETON_PROFILES_ROOT is `root` in [profiles].
settings:
  JETON_PROFILES_SOURCE: directory
  JETON_PROFILES_ROOT: /profiles

# Secret that is mounted at /profiles. Unless the settings specify other paths, it contains:
#   for the source "directory"   USER.ovpn for each user
#   for "issue"                  ca.crt, ca.key and client-template.txt
#   for "easy-rsa"               pki/ and client-template.txt
profilesSecret: jeton-profiles

# Any other volume to mount there instead, for example for the subdirectories of a PKI:
# {persistentVolumeClaim: {claimName: pki, readOnly: true}}
profilesVolume: {}

# The ledger, the trusted keys and the audit log of each node.
storage:
  size: 1Gi
  className: ""
  # k3s, kind and minikube make volumes that all users can write to, which jeton refuses. Name an
  # image with a shell, such as busybox, to have root correct that before each start.
  permissionsImage: ""

# The networks that may reach the admin listener, such as [203.0.113.7/32] for `jeton enforce` on a
# VPN server. With any, the Service NAME-admin publishes it on port 8444, with HTTPS.
adminFrom: []

# The DNS name that you point at that Service. The certificate in tlsSecret must cover it.
adminHost: ""

# Who may read /metrics on port 9464, as `from` in a NetworkPolicy. Without any, the port is closed.
metricsFrom: []

service:
  type: LoadBalancer
  port: 443

resources:
  requests: {cpu: 100m, memory: 64Mi}
  limits: {memory: 512Mi}
