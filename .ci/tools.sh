# shellcheck shell=bash
# Installs the tools that stages need besides Node, each only if it is missing. Sourced by .ci/run.

cache="${XDG_CACHE_HOME:-$HOME/.cache}/etcd-ts"
export PATH="$PATH:/usr/sbin:$cache/tools/bin:$cache/tools-minio/bin:$cache/tools-kubectl/bin:$cache/tools-coredns/bin"

# The oldest Go that builds the newest Go etcd. If CI installs it, it must precede an older one on the PATH.
go_version=1.26
export PATH="$cache/go-$go_version/path:$PATH"

# The active LTS of Node, in a folder that holds nothing else: the tests need the system's openssl, not conda-forge's.
export ETCD_TS_NODE_LTS="$cache/node-26/path/node"

# Debian packages whose name differs from the tool's.
declare -A debian_packages=(
  [cc]=build-essential
  [cni-plugins]=containernetworking-plugins
  [etcd]=etcd-server
  [etcdctl]=etcd-client
  [ip]=iproute2
  [nft]=nftables
  [nghttp]=nghttp2-client
  [promtool]=prometheus
  [python3-grpc]=python3-grpcio
  [systemd-analyze]=systemd
)

# Services that Debian starts when it installs a package.
declare -A debian_services=(
  [containerd]=containerd
  [etcd-server]=etcd
  [patroni]=patroni
  [pgbouncer]=pgbouncer
  [postgresql]=postgresql
  [prometheus]=prometheus
)

is_installed() {
  case $1 in
    cni-plugins) [ -x /usr/lib/cni/bridge ] ;;
    go) printf '%s\n' "go$go_version" "$(go env GOVERSION)" | sort --version-sort --check ;;
    node-lts) [ -x "$ETCD_TS_NODE_LTS" ] ;;
    postgresql) compgen -G '/usr/lib/postgresql/*/bin/initdb' ;;
    python3-*) /usr/bin/python3 -c "import ${1#python3-}" ;;
    *) command -v "$1" ;;
  esac >/dev/null 2>&1
}

as_root() {
  if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo "$@"; fi
}

# Installs packages, and stops the services that this has started. A service that was running before is left alone.
install_from_debian() {
  local package service
  local new_services=()
  for package in "$@"; do
    service=${debian_services[$package]:-}
    if [ -n "$service" ] && ! as_root service "$service" status >/dev/null 2>&1; then new_services+=("$service"); fi
  done

  as_root apt-get update -qq
  as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@"

  for service in "${new_services[@]}"; do as_root service "$service" stop || true; done
}

# Installs packages into the folder $1 of the cache.
install_from_conda_forge() {
  local folder=$1
  shift

  if ! is_installed micromamba; then
    echo "cannot install $*: install micromamba, or put these tools on the PATH" >&2
    exit 1
  fi
  micromamba create -y -q -p "$cache/$folder" -c conda-forge "$@"
}

# Takes a tool from Debian, unless Debian lacks it or has a release that is too old.
install_tools() {
  local tool
  local packages=()

  for tool in $(printf '%s\n' "$@" | sort -u); do
    if is_installed "$tool"; then continue; fi

    case $tool in
      rclone | helm | kube-apiserver | kubelet | docker-compose)
        install_from_conda_forge tools rclone kubernetes-helm kubernetes-server=1.34 docker-compose
        ;;
      coredns) install_from_conda_forge tools-coredns coredns ;;
      go)
        install_from_conda_forge "go-$go_version" "go-nocgo=$go_version"
        mkdir -p "$cache/go-$go_version/path"
        ln -sf ../bin/go "$cache/go-$go_version/path/go"
        ;;
      minio) install_from_conda_forge tools-minio minio-server ;;
      kubectl) install_from_conda_forge tools-kubectl kubernetes-client=1.34 ;;
      node-lts)
        install_from_conda_forge node-26 nodejs=26
        mkdir -p "${ETCD_TS_NODE_LTS%/*}"
        ln -sf ../bin/node "$ETCD_TS_NODE_LTS"
        ;;
      *) packages+=("${debian_packages[$tool]:-$tool}") ;;
    esac
  done

  if ((${#packages[@]} > 0)); then install_from_debian "${packages[@]}"; fi
}
