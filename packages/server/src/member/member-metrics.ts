import type { etcdserverpb } from '@quorate/api';
import type { Gauge } from '@quorate/base';
import type { Cluster, MvccStore } from '@quorate/state-machine';
import type { Backend } from '@quorate/storage';
import type { MetricsRegistry } from '@quorate/telemetry';
import type { MemberConfig } from '../config/config.ts';
import { featureGates } from '../config/flag-table.ts';
import type { ServingState } from '../contracts/serving-state.ts';
import type { MemberReplica } from '../replica/member-replica.ts';
import { alarmName } from '../services/maintenance.ts';
import { etcdVersion, quorateVersion } from '../version.ts';

interface MeasuredMember {
  readonly memberId: bigint;
  readonly config: Pick<MemberConfig, 'featureGates' | 'initialAuth'>;
  readonly store: MvccStore;
  readonly cluster: Pick<Cluster, 'removedIds'>;
  readonly serving: Pick<ServingState, 'kind' | 'isUnhealthy'>;
  hasLeader(): boolean;
  isLeader(): boolean;
  isLearner(): boolean;
  appliedIndex(): number;
  revision(): number;
  authRevision(): number;
  isAuthEnabled(): boolean;
  clusterVersion(): string | undefined;
}

/** Registers the metrics that are read from the member at each scrape, under etcd's names. */
export function registerMemberMetrics(
  metrics: MetricsRegistry,
  member: MeasuredMember,
  backend: () => Backend,
  replica: MemberReplica,
  alarms: () => readonly etcdserverpb.AlarmMember[],
): void {
  const gauges = gaugesOf(member, backend, replica).map(([name, help, read]) => ({
    gauge: metrics.gauge(name, help),
    read,
  }));
  metrics
    .gauge('etcd_server_version', "Which version is running. 1 for 'server_version' label with current version.", {
      server_version: etcdVersion,
    })
    .set(1);
  metrics
    .gauge('quorate_build_info', '1 for the release of Quorate that the member runs.', { version: quorateVersion })
    .set(1);
  metrics
    .gauge('etcd_server_id', "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.", {
      server_id: member.memberId.toString(16),
    })
    .set(1);
  showFeatures(metrics, member.config.featureGates);
  const showVersion = clusterVersionGauge(metrics);
  const showAlarms = alarmGauges(metrics, member);
  const showLostLogs = peerGauges(
    metrics,
    replica,
    'quorate_network_peer_lost_log',
    '1 while the peer has lost its log and waits until all other members run, and 0 afterwards.',
    (id) => replica.hasLostLog(id),
  );
  const showNotWorking = peerGauges(
    metrics,
    replica,
    'quorate_network_peer_not_working',
    '1 while a connected voter does not store entries or may not vote, and 0 afterwards. Only the leader knows all such voters.',
    (id) => id !== member.memberId && replica.network.activeSince(id) !== undefined && !replica.isWorking(id),
  );
  metrics.onScrape(() => {
    showVersion(member.clusterVersion());
    showAlarms(alarms());
    showLostLogs();
    showNotWorking();
    for (const { gauge, read } of gauges) gauge.set(read());
  });
}

/** A voter gets its gauge when the condition first holds for that voter. */
function peerGauges(
  metrics: MetricsRegistry,
  replica: MemberReplica,
  name: string,
  help: string,
  holds: (id: bigint) => boolean,
): () => void {
  const gauges = new Map<bigint, Gauge>();
  return () => {
    for (const id of replica.configuration.voters)
      if (!gauges.has(id) && holds(id)) gauges.set(id, metrics.gauge(name, help, { To: id.toString(16) }));
    for (const [id, gauge] of gauges) gauge.set(Number(holds(id)));
  };
}

function gaugesOf(
  member: MeasuredMember,
  backend: () => Backend,
  replica: MemberReplica,
): [name: string, help: string, read: () => number][] {
  return [
    ['etcd_server_has_leader', '1 if this member knows a leader, and 0 otherwise.', () => Number(member.hasLeader())],
    ['etcd_server_is_leader', '1 if this member is the leader, and 0 otherwise.', () => Number(member.isLeader())],
    ['etcd_server_is_learner', '1 if this member is a learner, and 0 otherwise.', () => Number(member.isLearner())],
    [
      'etcd_server_proposals_applied_total',
      'The total number of consensus proposals applied.',
      () => member.appliedIndex(),
    ],
    [
      'etcd_server_proposals_committed_total',
      'The total number of consensus proposals committed.',
      () => replica.committedIndex,
    ],
    [
      'quorate_server_stalled',
      '1 while this member cannot apply and sends its clients to other members, and 0 otherwise.',
      () => Number(member.serving.kind === 'stalled'),
    ],
    [
      'quorate_server_unhealthy',
      '1 while a disk of this member hangs or a write would fail, and 0 otherwise.',
      () => Number(member.serving.isUnhealthy),
    ],
    [
      'quorate_auth_unexpectedly_off',
      '1 if this member has --initial-auth but authentication is off, and 0 otherwise.',
      () =>
        Number(
          member.config.initialAuth !== undefined && member.serving.kind !== 'starting' && !member.isAuthEnabled(),
        ),
    ],
    [
      'quorate_wal_synced_index',
      'The index up to which the log of this member is on disk. With a slow disk, it is below the commit index.',
      () => replica.syncedIndex,
    ],
    [
      'etcd_server_proposals_pending',
      'The current number of pending proposals to commit.',
      () => replica.pendingProposals,
    ],
    [
      'quorate_admission_delayed_bytes',
      'The size of the writes that wait for their turn.',
      () => replica.admissionStatus.delayedBytes,
    ],
    [
      'quorate_admission_window_bytes',
      'The size of the proposed writes without a result at which further writes wait for their turn.',
      () => replica.admissionStatus.windowBytes,
    ],
    [
      'etcd_mvcc_db_total_size_in_bytes',
      'Total size of the underlying database physically allocated in bytes.',
      () => backend().size(),
    ],
    [
      'etcd_mvcc_db_total_size_in_use_in_bytes',
      'Total size of the underlying database logically in use in bytes.',
      () => backend().sizeInUse(),
    ],
    [
      'etcd_mvcc_db_open_read_transactions',
      'The number of currently open read transactions',
      () => backend().openReads(),
    ],
    ['etcd_debugging_auth_revision', 'The current revision of auth store.', () => member.authRevision()],
    ['etcd_debugging_mvcc_keys_total', 'Total number of keys.', () => member.store.keyCount],
    ['etcd_debugging_mvcc_current_revision', 'The current revision of store.', () => member.revision()],
    [
      'etcd_debugging_mvcc_compact_revision',
      'The revision of the last compaction in store.',
      () => member.store.compactRevision,
    ],
  ];
}

function showFeatures(metrics: MetricsRegistry, enabled: ReadonlyMap<string, boolean>): void {
  for (const { name, stage } of featureGates) {
    const labels = { name, stage: stage.toUpperCase() };
    const help = 'Whether or not a feature is enabled. 1 is enabled, 0 is not.';
    metrics.gauge('etcd_server_feature_enabled', help, labels).set(Number(enabled.get(name) === true));
  }
}

/**
 * Sets the gauge of each active alarm to 1, and that of each disarmed one to 0. A removed member keeps only its active
 * alarms.
 */
function alarmGauges(
  metrics: MetricsRegistry,
  { cluster, memberId }: MeasuredMember,
): (alarms: readonly etcdserverpb.AlarmMember[]) => void {
  const seen = new Map<Gauge, bigint>();
  return (alarms) => {
    for (const [gauge, id] of seen) {
      gauge.set(0);
      if (id === memberId || ![...cluster.removedIds].includes(id)) continue;
      metrics.removeSeries('server_id', id.toString(16));
      seen.delete(gauge);
    }
    for (const { memberId: id, alarm } of alarms) {
      const labels = { server_id: id.toString(16), alarm_type: alarmName(alarm) };
      const help = '1 while this alarm of this member is active, and 0 after it was disarmed.';
      const gauge = metrics.gauge('etcd_debugging_server_alarms', help, labels);
      seen.set(gauge, id);
      gauge.set(1);
    }
  };
}

/** Sets the gauge of the current version to 1 and of earlier versions to 0. */
function clusterVersionGauge(metrics: MetricsRegistry): (version: string | undefined) => void {
  let shown = '';
  const gauge = (version: string) =>
    metrics.gauge(
      'etcd_cluster_version',
      "Which version is running. 1 for 'cluster_version' label with current version.",
      {
        cluster_version: version,
      },
    );
  return (version) => {
    const now = version?.replace(/\.\d+$/, '') ?? '';
    if (now === shown) return;
    if (shown !== '') gauge(shown).set(0);
    if (now !== '') gauge(now).set(1);
    shown = now;
  };
}
