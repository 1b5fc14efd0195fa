# shellcheck shell=sh
# The parts of the stage nightly. Each is a stage of its own, and takes at most 45 minutes and 10 GB on two cores.

nightly_parts='longest_tests random raft_mutations mutations_1 mutations_2 mutations_3 random_mutations
  platforms interfaces clients dashboard firefox clusters agreement_old agreement_new disks power_cuts mistakes
  autopilot backup autopilot_soak leader_soak twin abusive anonymous honest monitoring upstream robustness deploy
  production production_soak api_server chart chart_changes kubeadm'

# Takes hours, so it goes on after a failure.
stage_nightly() {
  failed=
  for part in $nightly_parts; do .ci/run "$part" || failed="$failed $part"; done
  [ -z "$failed" ] || fail "these parts have failed:$failed"
}

stage_longest_tests() {
  need_etcd
  FORCE_COLOR=1 node scripts/test.ts --nightly
}

stage_random() {
  need_etcd
  QUORATE_ROUNDS=30 node scripts/test.ts packages/playground/src/cluster packages/playground/src/model
  QUORATE_ROUNDS=1500 node scripts/test.ts packages/raft/src/testing/cluster
  QUORATE_ROUNDS=400 node scripts/test.ts packages/client/src/keys/update-rule
  QUORATE_ROUNDS=400 node scripts/test.ts packages/proxy/src/watch/watch-session packages/storage/src/wal/wal
  for module in mvcc/store mvcc/key-index/sort-ids apply/replay auth/permissions; do
    QUORATE_ROUNDS=30 node scripts/test.ts "packages/state-machine/src/$module"
  done
  QUORATE_ROUNDS=8 node scripts/test.ts packages/simulator/src/determinism
  QUORATE_ALL_INPUTS=1 node scripts/test.ts fuzz packages/server/src/recovery/member-recovery
  simulate --seeds 200
  for kind in limits inexact slow replica autopilot backup disks; do simulate "--$kind" --seeds 100; done
}

stage_raft_mutations() {
  need_build
  node packages/raft/scripts/mutations.ts --fast
}

# A change of the product can shift all recorded seeds. One part could then not finish the searches in time.
mutate_simulator() {
  need_build
  node packages/simulator/scripts/mutations.ts --shard "$1/3"
}

stage_mutations_1() { mutate_simulator 1; }
stage_mutations_2() { mutate_simulator 2; }
stage_mutations_3() { mutate_simulator 3; }

stage_random_mutations() {
  need_build
  node scripts/mutations/draw.ts --count 50 --seed 4
}

stage_platforms() {
  need_etcd
  export QUORATE_ALL_INPUTS=1
  online npm run -s package -- --test-runners
  need_debian mmdebstrap patchelf /usr/share/doc/python3-pip:python3-pip qemu-aarch64:qemu-user \
    /usr/aarch64-linux-gnu/lib/libstdc++.so.6:libstdc++6-arm64-cross \
    /usr/aarch64-linux-gnu/lib/libatomic.so.1:libatomic1-arm64-cross
  online node scripts/platforms/main.ts --packed
}

stage_interfaces() {
  need_etcd h2spec etcd38
  suite etcdctl,ctl,grpc,watch,auth,gateway,metrics,proxy,flags,start,maintenance,tracing
  suite tls --minutes 1
  node packages/transport/scripts/h2spec.ts
}

stage_clients() {
  # Python, Rust, Java and Maven must be on the PATH, in the versions that conformance/README.md names.
  need_debian protoc:protobuf-compiler cc:gcc
  need_etcd
  online suite etcd3,clients,lock-waiters,client
}

stage_dashboard() { with_etcd dashboard --filter chromium; }

stage_firefox() {
  need_debian firefox-esr
  with_etcd dashboard --filter firefox
  TEST_BROWSER=firefox node scripts/test.ts packages/playground/src/page.nightly.test.ts \
    packages/playground/src/testing/installed.ts
}

# These two parts divide the versions of the suite agreement.
stage_agreement_old() {
  need_etcd etcd-3.5.5
  # The Go module of etcd's server starts with 3.5.
  if [ ! -f conformance/.bin/etcd-3.4.3 ]; then
    micromamba create -y -q -p "$PWD/.build/etcd-3.4.3" -c conda-forge etcd=3.4.3
    cp .build/etcd-3.4.3/bin/etcd conformance/.bin/etcd-3.4.3
  fi
  suite agreement --mix-with etcd-3.4.3,etcd34,etcd-3.5.5
}

stage_agreement_new() {
  need_etcd etcd-3.5.21 etcd-3.6.0 etcd-3.6.18 etcd-3.7.0 etcd-3.7.5
  suite agreement --mix-with etcd-3.5.21,etcd35,etcd-3.6.0,etcd-3.6.18,etcd-3.7.0,etcd-3.7.5
}

stage_power_cuts() {
  need_volumes
  suite power-cuts --rounds 100
}

with_etcd() {
  need_etcd
  suite "$@"
}

stage_clusters() { with_etcd chaos,partition,mixed,lease-times --minutes 2; }
stage_disks() { with_etcd kill,damage,full-disk; }
stage_mistakes() { with_etcd mistakes; }
stage_autopilot() { with_etcd autopilot; }
stage_autopilot_soak() { with_etcd autopilot-soak --minutes 30 --quotas 25; }
stage_leader_soak() { with_etcd leader-soak --minutes 6; }
stage_twin() { with_etcd twin --faults 100; }

# These two parts divide `guards --filter abusive`.
stage_abusive() {
  with_etcd guards --filter 'as a user'
  suite guards --filter 'many keys'
}

stage_anonymous() {
  with_etcd guards --filter 'without credentials'
  suite guards --filter 'small container'
}

stage_honest() {
  with_etcd guards --filter honest
  suite guards --filter pairs
}

stage_backup() {
  need weed seaweedfs
  need rclone rclone
  need_packages
  SEAWEEDFS=$(command -v weed) RCLONE=$(command -v rclone) node scripts/test.ts packages/backup/src/node/stores
  need_etcd etcd-3.6.4 resolver
  online suite backup,backup-soak,gaps,replica
}

stage_monitoring() {
  need_debian prometheus promtool:prometheus
  with_etcd monitoring
}

stage_upstream() {
  need_etcd_tests
  suite upstream
}

stage_robustness() {
  need_etcd_tests
  suite robustness
}

stage_deploy() {
  need_lab
  online npm run -s deb
  lintian --fail-on=error .build/quorate.deb
  online suite deploy
}

stage_production() {
  need_lab
  online suite production
}

stage_production_soak() {
  need_etcd kubeload
  need_packages
  suite production-soak --minutes 30
}

stage_api_server() {
  need_kubernetes
  for part in controllers load limit leader speed memory; do suite kubernetes --filter "$part"; done
  suite backup-kubernetes
}

in_kubernetes() {
  need_kubernetes
  need_lab
  for part; do online suite kubernetes --filter "$part"; done
}

stage_chart() { in_kubernetes 'chart manual' 'chart backups' 'chart installs'; }
stage_chart_changes() { in_kubernetes 'chart requests' 'chart upgrades' 'chart adoption'; }
stage_kubeadm() { in_kubernetes scenario kubeadm; }
