import {
  divergentEntriesMetric,
  type etcdserverpb,
  type InstanceStatus,
  type MemberCertificate,
  reportsFullDisk,
  reportsMemberProblem,
} from '@quorate/api';
import { bucketsOf, lastRefusalMetric, parseMetrics, type Sample, slowMembersOf } from '@quorate/base';
import { type Alarm, type Failure, isFailure, type MetricsDetails, type Reading } from './observations.ts';

const names = {
  id: 'etcd_server_id',
  version: 'etcd_server_version',
  release: 'quorate_build_info',
  clusterVersion: 'etcd_cluster_version',
  settingValue: 'quorate_setting_value',
  hasLeader: 'etcd_server_has_leader',
  isLeader: 'etcd_server_is_leader',
  isLearner: 'etcd_server_is_learner',
  committedIndex: 'etcd_server_proposals_committed_total',
  appliedIndex: 'etcd_server_proposals_applied_total',
  syncedIndex: 'quorate_wal_synced_index',
  revision: 'etcd_debugging_mvcc_current_revision',
  compactRevision: 'etcd_debugging_mvcc_compact_revision',
  keys: 'etcd_debugging_mvcc_keys_total',
  authRevision: 'etcd_debugging_auth_revision',
  needsJoinToken: 'quorate_autopilot_needs_join_token',
  authOff: 'quorate_auth_unexpectedly_off',
  divergentEntries: divergentEntriesMetric,
  indexBytes: 'quorate_memory_index_bytes',
  lastRefusal: lastRefusalMetric,
  unhealthy: 'quorate_server_unhealthy',
  diskFull: 'quorate_disk_full',
  lacksInodes: 'quorate_disk_lacks_inodes',
  availableBytes: 'quorate_disk_available_bytes',
  wantedBytes: 'quorate_disk_wanted_bytes',
  indexLimitBytes: 'quorate_memory_index_limit_bytes',
  memoryLimitBytes: 'quorate_memory_limit_bytes',
  nextMemoryLimitBytes: 'quorate_memory_next_limit_bytes',
  bytes: 'etcd_mvcc_db_total_size_in_bytes',
  bytesInUse: 'etcd_mvcc_db_total_size_in_use_in_bytes',
  quotaBytes: 'etcd_server_quota_backend_bytes',
  hasAutopilot: 'quorate_autopilot_enabled',
  autopilotCompacts: 'quorate_autopilot_compacts',
  instance: 'quorate_cluster_instance',
  otherInstance: 'quorate_cluster_other_instance',
  foreignPeer: 'quorate_network_foreign_peer',
  advertisedUrl: 'quorate_network_advertised_peer_url',
  isReachable: 'quorate_network_peer_reachable',
  hasLostLog: 'quorate_network_peer_lost_log',
  notWorking: 'quorate_network_peer_not_working',
  roundTripCount: 'etcd_network_peer_round_trip_time_seconds_count',
  roundTripSeconds: 'etcd_network_peer_round_trip_time_seconds_sum',
  certificateExpiry: 'quorate_certificate_expiry_timestamp_seconds',
  certificateWarning: 'quorate_certificate_warning_timestamp_seconds',
  unusedCaExpiry: 'quorate_certificate_unused_ca_expiry_timestamp_seconds',
  userExpiry: 'quorate_certificate_user_expiry_timestamp_seconds',
  scrubbedSeconds: 'quorate_scrub_last_pass_timestamp_seconds',
  scrubFindings: 'quorate_scrub_findings',
  damagedPages: 'quorate_damaged_pages',
  mendedPages: 'quorate_mended_pages_total',
  healedSeconds: 'quorate_healed_timestamp_seconds',
  salvagedSeconds: 'quorate_salvaged_timestamp_seconds',
  replacedSeconds: 'quorate_autopilot_repaired_timestamp_seconds',
  incompleteLogSeconds: 'quorate_incomplete_log_timestamp_seconds',
  walFsync: 'etcd_disk_wal_fsync_duration_seconds_bucket',
  backendCommit: 'etcd_disk_backend_commit_duration_seconds_bucket',
  loopWait: 'quorate_event_loop_wait_seconds_bucket',
} as const;

/** The fields of the response to Status that the doctor uses. */
export type StatusFields = Omit<InstanceStatus, 'header' | 'storageVersion' | 'instance'> & {
  readonly instance?: string;
  readonly header?: Omit<etcdserverpb.ResponseHeader, 'raftTerm'> | undefined;
};

/** Combines the status and the metrics of an endpoint. One of them is enough. */
export function readingOf(
  status: StatusFields | Failure,
  page: { readonly text: string } | Failure,
): Reading | Failure {
  const measured = isFailure(page) ? page : fromMetrics(page.text);
  if (isFailure(status)) return isFailure(measured) ? status : { ...measured, status };
  const { header, leader, downgradeInfo } = status;
  const id = header?.memberId ?? 0n;
  // A load balancer may send the two requests to different members.
  const own = isFailure(measured) || measured.id === id ? measured : { problem: '/metrics is that of another member' };
  return {
    id,
    version: status.version,
    hasLeader: leader !== 0n,
    isLeader: leader === id,
    isLearner: status.isLearner,
    committedIndex: status.raftIndex,
    appliedIndex: status.raftAppliedIndex,
    revision: header?.revision ?? 0,
    bytes: status.dbSize,
    bytesInUse: status.dbSizeInUse,
    quotaBytes: status.dbSizeQuota || (isFailure(own) ? 0 : own.quotaBytes),
    status: {
      clusterId: header?.clusterId ?? 0n,
      ...(status.instance && { instance: status.instance }),
      ...(status.descent && { descent: status.descent }),
      leader,
      term: status.raftTerm,
      alarms: status.errors.flatMap(alarmIn),
      downgradeTarget: downgradeInfo?.enabled === true ? downgradeInfo.targetVersion : undefined,
      ...(reportsUnhealthy(status) && { isUnhealthy: true }),
      ...(status.errors.some(reportsFullDisk) && { isDiskFull: true }),
    },
    metrics: isFailure(own) ? own : own.metrics,
  };
}

/** The status has the state of a Quorate member only as a text among its errors. */
export const reportsUnhealthy = ({ errors }: Pick<StatusFields, 'errors'>): boolean =>
  errors.some(reportsMemberProblem);

/** The status has the alarms as text. The call Alarm needs a leader, and appends an entry to the log. */
function alarmIn(error: string): Alarm[] {
  // The text omits the fields that are 0, such as the type NONE.
  const name = /^(?:memberID:\s*\d+)?\s*$/.test(error) ? 'NONE' : /alarm:\s*(-?\w+)/.exec(error)?.[1];
  return name === undefined ? [] : [{ name, memberId: BigInt(/memberID:\s*(\d+)/.exec(error)?.[1] ?? 0) }];
}

const isId = (text: string): boolean => /^[\da-f]+$/.test(text);

function fromMetrics(text: string): Omit<Reading, 'status'> | Failure {
  const samples = parseMetrics(text, new Set(Object.values(names)));
  const samplesOf = (name: keyof typeof names) => samples.get(names[name]) ?? [];
  const first = (name: keyof typeof names) => samplesOf(name)[0];
  const value = (name: keyof typeof names): number => first(name)?.value ?? 0;
  const id = first('id')?.labels.server_id ?? '';
  if (!isId(id)) return { problem: '/metrics is not that of a member' };
  const lowVolumes = samplesOf('wantedBytes').flatMap(({ labels: { directory = '' }, value: wantedBytes }) => {
    const availableBytes = samplesOf('availableBytes').find(({ labels }) => labels.directory === directory)?.value;
    return availableBytes !== undefined && availableBytes < wantedBytes
      ? [{ directory, availableBytes, wantedBytes }]
      : [];
  });
  return {
    id: BigInt(`0x${id}`),
    version: first('version')?.labels.server_version ?? '',
    hasLeader: value('hasLeader') === 1,
    isLeader: value('isLeader') === 1,
    isLearner: value('isLearner') === 1,
    committedIndex: value('committedIndex'),
    appliedIndex: value('appliedIndex'),
    revision: value('revision'),
    bytes: value('bytes'),
    bytesInUse: value('bytesInUse'),
    quotaBytes: value('quotaBytes'),
    metrics: {
      isQuorate: text.includes('\nquorate_'),
      autopilot: value('hasAutopilot') === 1 ? { compacts: value('autopilotCompacts') === 1 } : undefined,
      connected: connectedIds(text),
      ...peerDetails(samplesOf),
      ...configurationDetails(samplesOf),
      compactRevision: first('compactRevision')?.value,
      syncedIndex: first('syncedIndex')?.value,
      isRaftLearner: value('isLearner') === 1,
      authRevision: first('authRevision')?.value,
      ...(first('authOff')?.value === 1 && { lacksAuth: true }),
      ...(first('needsJoinToken')?.value === 1 && { needsJoinToken: true }),
      indexBytes: first('indexBytes')?.value,
      ...(first('unhealthy')?.value === 1 && { isUnhealthy: true }),
      ...(first('diskFull')?.value === 1 && { isDiskFull: true }),
      ...(samplesOf('lacksInodes').some(({ value: lacks }) => lacks === 1) && { lacksInodes: true }),
      ...(lowVolumes.length > 0 && { lowVolumes }),
      indexLimitBytes: first('indexLimitBytes')?.value,
      memoryLimitBytes: first('memoryLimitBytes')?.value,
      ...(first('nextMemoryLimitBytes') && { nextMemoryLimitBytes: first('nextMemoryLimitBytes')?.value }),
      ...(first('lastRefusal') && {
        refusedMs: new Map(samplesOf('lastRefusal').map(({ labels, value }) => [labels.limit ?? '', 1000 * value])),
      }),
      divergentEntries: new Map(
        (samples.get(names.divergentEntries) ?? []).flatMap(({ labels: { difference = '' }, value: count }) =>
          count > 0 ? [[difference, count]] : [],
        ),
      ),
      ...(first('scrubbedSeconds') && {
        damage: {
          scrubbedMs: 1000 * value('scrubbedSeconds'),
          findings: (samples.get(names.scrubFindings) ?? []).reduce((sum, sample) => sum + sample.value, 0),
          damagedPages: value('damagedPages'),
          mendedPages: value('mendedPages'),
          healedMs: 1000 * value('healedSeconds'),
          salvagedMs: 1000 * value('salvagedSeconds'),
          replacedMs: 1000 * value('replacedSeconds'),
          incompleteLogMs: 1000 * value('incompleteLogSeconds'),
        },
      }),
      ...(first('certificateExpiry') && { certificates: certificatesOf(samplesOf) }),
      keys: value('keys'),
      walFsync: bucketsOf(samples.get(names.walFsync)),
      backendCommit: bucketsOf(samples.get(names.backendCommit)),
      loopWait: bucketsOf(samples.get(names.loopWait)),
      slowMembers: slowMembersOf(text),
    },
  };
}

function configurationDetails(
  samplesOf: (name: keyof typeof names) => readonly Sample[],
): Pick<MetricsDetails, 'release' | 'clusterVersion' | 'settingValues'> {
  const release = samplesOf('release')[0]?.labels.version;
  const clusterVersion = samplesOf('clusterVersion').find(({ value }) => value === 1)?.labels.cluster_version;
  const settingValues = samplesOf('settingValue').flatMap(({ labels: { setting = '', member = '', value = '' } }) =>
    isId(member) ? { setting, memberId: BigInt(`0x${member}`), value } : [],
  );
  return {
    ...(release !== undefined && { release }),
    ...(clusterVersion !== undefined && { clusterVersion }),
    ...(settingValues.length > 0 && { settingValues }),
  };
}

function certificatesOf(samplesOf: (name: keyof typeof names) => readonly Sample[]): MemberCertificate[] {
  const keyOf = ({ labels }: Sample) => JSON.stringify(labels);
  const warningsMs = new Map(samplesOf('certificateWarning').map((sample) => [keyOf(sample), 1000 * sample.value]));
  const read = ({ labels: { use = '', file = '', subject = '' }, value }: Sample) => ({
    use,
    file,
    subject,
    notAfterMs: 1000 * value,
  });
  return [
    ...samplesOf('certificateExpiry').map((sample) => ({ ...read(sample), warningMs: warningsMs.get(keyOf(sample)) })),
    ...samplesOf('unusedCaExpiry').map(read),
    ...samplesOf('userExpiry').map((sample) => ({ ...read(sample), use: 'user', warningMs: 0 })),
  ];
}

function peerDetails(
  samplesOf: (name: keyof typeof names) => readonly Sample[],
): Pick<
  MetricsDetails,
  'instance' | 'otherInstances' | 'foreignPeers' | 'probes' | 'roundTrips' | 'lostLogs' | 'notWorking'
> {
  // A gauge stays with the value 0 when its labels no longer apply.
  const labelsOf = (name: keyof typeof names) =>
    samplesOf(name).flatMap(({ labels, value }) => (value === 1 ? [labels] : []));
  const byPeer = (name: keyof typeof names): Map<bigint, number> =>
    new Map(
      samplesOf(name).flatMap(({ labels: { To = '' }, value }) => (isId(To) ? [[BigInt(`0x${To}`), value]] : [])),
    );
  const advertisedUrls = labelsOf('advertisedUrl').flatMap(({ url }) => url ?? []);
  const failing = [...byPeer('isReachable')].flatMap(([id, value]) => (value === 0 ? id : []));
  const peersWith = (name: keyof typeof names) => [...byPeer(name)].flatMap(([id, value]) => (value === 1 ? id : []));
  const [lostLogs, notWorking] = [peersWith('hasLostLog'), peersWith('notWorking')];
  const foreignPeers = labelsOf('foreignPeer').map(({ cluster_id = '', foreign_url = '', program }) => ({
    clusterId: cluster_id,
    peerUrl: foreign_url,
    isEtcd: program === 'etcd',
  }));
  const seconds = byPeer('roundTripSeconds');
  return {
    instance: labelsOf('instance')[0]?.instance || undefined,
    otherInstances: labelsOf('otherInstance').map(({ peer_url = '', instance = '' }) => ({
      peerUrl: peer_url,
      instance,
    })),
    ...(foreignPeers.length > 0 && { foreignPeers }),
    ...(lostLogs.length > 0 && { lostLogs }),
    ...(notWorking.length > 0 && { notWorking }),
    probes: advertisedUrls.length === 0 ? undefined : { advertisedUrls, failing },
    roundTrips: new Map(
      [...byPeer('roundTripCount')].map(([id, count]) => [id, { count, seconds: seconds.get(id) ?? 0 }]),
    ),
  };
}

/** Returns the ids of a member and of its connected peers from the text of its metrics. */
export function connectedIds(text: string): bigint[] {
  const samples = text.matchAll(
    /^etcd_(?:server_id\{server_id|network_active_peers\{.*Remote)="([0-9a-f]+)"\} [1-9]/gm,
  );
  return [...samples].map(([, id]) => BigInt(`0x${id}`));
}

/** Returns the ids of the voters that a member is connected to, but that do not work, from the text of its metrics. */
export function notWorkingIds(text: string): readonly bigint[] {
  const samples = parseMetrics(text, new Set([names.notWorking]));
  return peerDetails((name) => samples.get(names[name]) ?? []).notWorking ?? [];
}
