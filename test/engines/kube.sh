#!/usr/bin/env bash
# Starts a Kubernetes of one node in a box of its own (see install.sh and box.sh), and loads the given image files.
#   box.sh in BOX ./kube.sh dist/balsa-*-image-amd64.tar
#   box.sh in BOX helm install balsa dist/balsa-*-chart.tgz --wait
# etcd, the API server, the controllers, the scheduler, kubelet, kube-proxy and containerd are real. kube-addons.py stands
# in for CoreDNS and for a provisioner of volumes. Logs are in BOX/kube. Load more with: ctr -n k8s.io images import FILE
set -euo pipefail
: "${BOX:?run this with box.sh in}"
here=$(dirname "$(realpath "$0")"); images=(); for file; do images+=("$(realpath "$file")"); done
mkdir -p "$BOX/kube/cni" "$BOX/kube/pause/files"; cd "$BOX/kube"
start() { setsid "$@" >"$(basename "$1").log" 2>&1 </dev/null & }
await() { for _ in $(seq 240); do ! "$@" >/dev/null 2>&1 || return 0; sleep 0.5; done; "$@"; }

[ -e token ] || { openssl rand -hex 16 >token; openssl genrsa -out accounts.key 2048 2>/dev/null; }
echo "$(cat token),admin,admin,system:masters" >tokens.csv
cat >config <<END
---
{apiVersion: v1, kind: Config, current-context: box, contexts: [{name: box, context: {cluster: box, user: admin}}],
 clusters: [{name: box, cluster: {server: "https://10.99.0.1:6443", certificate-authority: $PWD/certs/apiserver.crt}}],
 users: [{name: admin, user: {token: "$(cat token)"}}]}
END
cat >containerd.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:box"
restrict_oom_score_adj = true # asks for no lower score than its own
disable_apparmor = true
cni = {bin_dir = "$BOX/tools/root/usr/lib/cni", conf_dir = "$PWD/cni"}
END
echo '{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": {"type": "host-local", "subnet": "10.88.0.0/16"}}]}' >cni/pods.conflist
# kubelet wants to change these settings for the whole machine. In the box it sees files with its values instead.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
	kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
	file=$(mktemp -p /run); echo "${setting#*=}" >"$file"; mount --bind "$file" "/proc/sys/${setting%=*}"
done
cat >kubelet.yaml <<END
---
{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration, cgroupDriver: cgroupfs, failCgroupV1: false, failSwapOn: false,
 containerRuntimeEndpoint: "unix:///run/containerd/containerd.sock", clusterDNS: [10.99.0.1], clusterDomain: cluster.local,
 oomScoreAdj: 0, imageGCHighThresholdPercent: 100, evictionHard: {nodefs.available: 100Mi},
 authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}, authorization: {mode: AlwaysAllow}}
END

start containerd --config containerd.toml
start etcd --data-dir etcd --unsafe-no-fsync
start kube-apiserver --etcd-servers http://localhost:2379 --advertise-address 10.99.0.1 --cert-dir certs --token-auth-file tokens.csv \
	--feature-gates PodTopologyLabelsAdmission=true --authorization-mode RBAC --service-cluster-ip-range 10.96.0.0/16 --kubelet-preferred-address-types InternalIP \
	--service-account-{key,signing-key}-file=accounts.key --service-account-issuer https://kubernetes.default.svc

# The image that holds a pod's namespaces.
cp "$BOX/tools/root/bin/busybox" pause/files/sleep; tar -C pause/files -cf pause/layer.tar sleep
echo '{"architecture": "'"$(dpkg --print-architecture 2>/dev/null || echo amd64)"'", "os": "linux", "config": {"Entrypoint": ["/sleep", "9999999"]},
  "rootfs": {"type": "layers", "diff_ids": ["sha256:'"$(sha256sum <pause/layer.tar | cut -c-64)"'"]}}' >pause/config.json
echo '[{"Config": "config.json", "RepoTags": ["pause:box"], "Layers": ["layer.tar"]}]' >pause/manifest.json
tar -C pause -cf pause.tar layer.tar config.json manifest.json
await ctr version
for file in pause.tar "${images[@]}"; do ctr -n k8s.io images import "$file"; done

await kubectl get --raw /readyz
start kube-controller-manager --kubeconfig config --leader-elect=false --service-account-private-key-file accounts.key --root-ca-file certs/apiserver.crt
start kube-scheduler --kubeconfig config --leader-elect=false
start kubelet --kubeconfig config --config kubelet.yaml --node-ip 10.99.0.1 --node-labels topology.kubernetes.io/zone=a
ip route replace 10.96.0.0/16 dev lo src 10.99.0.1 # so that the box itself reaches services
start kube-proxy --kubeconfig config --cluster-cidr 10.88.0.0/16 --conntrack-max-per-core 0 --oom-score-adj 0
start "$here/kube-addons.py"
echo "search default.svc.cluster.local svc.cluster.local cluster.local" >>/etc/resolv.conf # so that the box resolves names as a pod does
kubectl apply -f - <<END
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: kubernetes.io/no-provisioner,
 metadata: {name: folders, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}
END
await kubectl wait --for condition=Ready node/box --timeout 1s
await kubectl get serviceaccount default
kubectl get nodes
