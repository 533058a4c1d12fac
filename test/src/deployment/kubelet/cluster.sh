#!/usr/bin/env bash
# Runs a one-node Kubernetes in the current folder, which has the folder `images`. cluster.ts starts this script as the first
# process of new network, mount, PID and UTS namespaces, so nothing in it reaches another host, and everything ends with it.
# The control plane's etcd is kubeadm's static pod, with the drop-in image.
set -eu
dir=$PWD
node=10.99.0.1
pki=/etc/kubernetes/pki
export KUBECONFIG=/etc/kubernetes/super-admin.conf

wait_for() {
  local deadline=$((SECONDS + 150))
  until "$@" >/dev/null 2>&1; do
    if ((SECONDS > deadline)); then
      echo "timed out: $*"
      tail -n 5 ./*.log
      exit 1
    fi
    sleep 0.5
  done
}

# Gives Kubernetes private folders, and stand-ins for the kernel settings that the kubelet would change for the whole machine.
isolate() {
  hostname node1
  mount --make-rshared /
  for folder in /run /var/lib/kubelet /var/lib/cni /var/log/pods /var/log/containers /etc/kubernetes; do
    mkdir -p "$folder" "private$folder"
    mount --bind "private$folder" "$folder"
  done

  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file=sysctl-$(basename "${setting%=*}")
    echo "${setting#*=}" >"$file"
    mount --bind "$file" "/proc/sys/${setting%=*}"
  done

  ip link set lo up
  ip link add host0 type bridge
  ip address add $node/24 dev host0
  ip link set host0 up
  ip route add default dev host0
  echo 1 >/proc/sys/net/ipv4/ip_forward
  echo "nameserver $node" >resolv.conf
  mount --bind resolv.conf /etc/resolv.conf
}

start_containerd() {
  mkdir cni
  cat >cni/10.conflist <<END
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [{ "type": "bridge", "bridge": "cni0", "isGateway": true, "hairpinMode": true,
  "ipam": { "type": "host-local", "ranges": [[{ "subnet": "10.88.0.0/24" }]], "routes": [{ "dst": "0.0.0.0/0" }] } }] }
END
  cat >containerd.toml <<END
version = 2
root = "$dir/containerd"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "docker.io/library/pause:1"
  restrict_oom_score_adj = true
  disable_hugetlb_controller = true
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "$dir/cni"
END
  containerd --config containerd.toml >containerd.log 2>&1 &
  wait_for ctr version
  (cd images && tar -c -- *) | ctr --namespace k8s.io images import -
  rm -r images
}

start_kubelet() {
  cat >kubeadm.yaml <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: { advertiseAddress: $node }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(kubeadm version -o short | grep -o '^v[0-9.]*')
etcd:
  local: { dataDir: $dir/control-plane, imageRepository: docker.io/library, imageTag: drop-in }
END
  for phase in "certs all" "kubeconfig all" "etcd local"; do
    # shellcheck disable=SC2086
    kubeadm init phase $phase --config kubeadm.yaml >>kubeadm.log
  done

  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
staticPodPath: /etc/kubernetes/manifests
cgroupDriver: cgroupfs
cgroupsPerQOS: false
# Without a cgroup for each pod, the kubelet 1.34 panics if it tries to resize a pod that was just deleted by force.
featureGates: { InPlacePodVerticalScaling: false }
enforceNodeAllocatable: []
failSwapOn: false
oomScoreAdj: 0
clusterDNS: [$node]
clusterDomain: cluster.local
resolvConf: ""
evictionHard: { nodefs.available: 1%, imagefs.available: 1% }
imageGCHighThresholdPercent: 100
authentication: { x509: { clientCAFile: $pki/ca.crt } }
authorization: { mode: AlwaysAllow }
END
  kubelet --config kubelet.yaml --kubeconfig /etc/kubernetes/kubelet.conf --node-ip $node >kubelet.log 2>&1 &
  wait_for curl --silent --fail http://127.0.0.1:2381/readyz
}

# Restarts the API server whenever it has exited, except while the file api-stopped exists.
keep_api_server_running() {
  while sleep 1; do
    [ ! -e api-stopped ] || continue
    kube-apiserver --advertise-address $node --service-cluster-ip-range 10.96.0.0/12 --authorization-mode Node,RBAC \
      --etcd-servers https://127.0.0.1:2379 --etcd-cafile $pki/etcd/ca.crt \
      --etcd-certfile $pki/apiserver-etcd-client.crt --etcd-keyfile $pki/apiserver-etcd-client.key \
      --client-ca-file $pki/ca.crt --tls-cert-file $pki/apiserver.crt --tls-private-key-file $pki/apiserver.key \
      --service-account-key-file $pki/sa.pub --service-account-signing-key-file $pki/sa.key \
      --service-account-issuer https://kubernetes.default.svc.cluster.local \
      --kubelet-client-certificate $pki/apiserver-kubelet-client.crt --kubelet-client-key $pki/apiserver-kubelet-client.key \
      --kubelet-preferred-address-types InternalIP >>apiserver.log 2>&1 &
    echo $! >api-server.pid
    wait $! || true
  done
}

start_control_plane() {
  keep_api_server_running &
  wait_for curl --silent --fail --cacert $pki/ca.crt https://$node:6443/readyz

  local common=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
  # Without the node lifecycle controller, a busy machine does not get its pods marked as unready.
  kube-controller-manager "${common[@]}" --controllers '*,-node-lifecycle-controller' \
    --root-ca-file $pki/ca.crt --service-account-private-key-file $pki/sa.key >controllers.log 2>&1 &
  kube-scheduler "${common[@]}" >scheduler.log 2>&1 &
  kube-proxy --kubeconfig $KUBECONFIG --proxy-mode iptables --oom-score-adj 0 --conntrack-max-per-core 0 \
    --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0 >proxy.log 2>&1 &

  # The TTL and the cache are kubeadm's defaults.
  cat >Corefile <<END
.:53 {
  bind $node
  kubernetes cluster.local in-addr.arpa ip6.arpa {
    kubeconfig $KUBECONFIG kubernetes-super-admin@kubernetes
    pods insecure
    ttl 30
  }
  cache 30
}
END
  coredns -conf Corefile >coredns.log 2>&1 &
  echo $! >coredns.pid

  wait_for kubectl wait --for=condition=Ready node/node1
  kubectl taint node node1 node.kubernetes.io/not-ready- || true
  wait_for kubectl get serviceaccount default
}

isolate
start_containerd
start_kubelet
start_control_plane
echo "the cluster is ready"
wait
