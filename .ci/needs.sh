# shellcheck shell=sh
# Installs and builds what the stages of .ci/run need. Each function does nothing if its result is there.

# Node.js loads extra authorities at each of its thousands of starts. Only the steps that use a registry need them.
authorities=${NODE_EXTRA_CA_CERTS-}
unset NODE_EXTRA_CA_CERTS
online() (
  [ -z "$authorities" ] || export NODE_EXTRA_CA_CERTS="$authorities"
  "$@"
)

# Installs a program from conda-forge. The arguments are the program and its package.
need() {
  PATH=$PATH:$PWD/.build/$1/bin
  command -v "$1" >/dev/null && return
  command -v micromamba >/dev/null || fail "install $1, or micromamba, which then installs it"
  micromamba create -y -q -p "$PWD/.build/$1" -c conda-forge "$2"
}

# Installs programs from Debian. Each argument is PROGRAM:PACKAGE, FILE:PACKAGE, or the name of both.
need_debian() {
  packages=
  for need; do
    case ${need%:*} in /*) [ -e "${need%:*}" ] ;; *) command -v "${need%:*}" >/dev/null ;; esac ||
      packages="$packages ${need#*:}"
  done
  [ -n "$packages" ] || return 0
  { [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; } || fail "install these packages of Debian:$packages"
  (
    # The packages of etcd and Prometheus would start services of their own.
    policy=${POLICY_RC:-/usr/sbin/policy-rc.d}
    [ -e "$policy" ] || { printf '#!/bin/sh\nexit 101\n' >"$policy" && chmod +x "$policy" && trap 'rm -f "$policy"' EXIT; }
    apt-get update -qq
    # shellcheck disable=SC2086
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq $packages >/dev/null
  )
}

# Puts Node.js 26 first on the PATH.
need_node() {
  case $(node --version) in v26.*) return ;; esac
  folder=$PWD/.build/node-26
  [ -x "$folder/node_modules/.bin/node" ] || online npm install --silent --no-audit --prefix "$folder" node@26
  PATH=$folder/node_modules/.bin:$PATH
}

# A whole run sets this variable to true after its first stages, so that the later stages do not build again.
is_built=false

# etcd's scenario files for Raft are not part of the repository. Without them, their test is reported as skipped.
need_build() {
  need_node
  "$is_built" || online node scripts/setup.mjs
  [ ! -d ../shared/raft-testdata ] || export RAFT_TESTDATA="${RAFT_TESTDATA:-$PWD/../shared/raft-testdata}"
}

# Provides the programs that tests start. From now on, a test that lacks a program fails instead of being skipped.
# The arguments are further programs of build-go.ts.
need_etcd() {
  need_debian etcd:etcd-server etcdctl:etcd-client chromium-headless-shell curl openssl strace perl python3 \
    flock:util-linux mkfs.ext4:e2fsprogs script:bsdutils pgrep:procps ip:iproute2 systemd-analyze:systemd busybox lintian
  # The Go of Debian is too old for etcd.
  need go 'go-nocgo>=1.27'
  node conformance/scripts/build-go.ts etcd35 etcd36 etcd37 etcdctl37 etcdutl37 bbolt filecheck twinload honestclient "$@"
  need_build
  export QUORATE_NO_SKIPS=1
}

need_volumes() {
  need_debian mkfs.ext4:e2fsprogs xfs_io:xfsprogs nsenter:util-linux
  need_build
  export QUORATE_NO_SKIPS=1
}

need_etcd_tests() { need_etcd e2e.test common.test robustness.test; }

need_packages() {
  need_etcd
  online npm run -s package
}

need_lab() {
  need_debian mmdebstrap systemd-nspawn:systemd-container
  need helm 'kubernetes-helm>=4'
  need_packages
}

need_kubernetes() {
  need kube-apiserver kubernetes-server
  need kubectl kubernetes-client
  need kubelet kubernetes-node
  need coredns coredns
  need weed seaweedfs
  need helm 'kubernetes-helm>=4'
  need_etcd
}
