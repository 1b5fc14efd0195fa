import type { etcdserverpb } from '@quorate/api';
import { bucketsOf, parseMetrics } from '@quorate/base';
import { connectedIds } from '../../metrics.ts';
import { type Alarm, type Failure, isFailure, type Reading } from '../observations.ts';

const names = {
  id: 'etcd_server_id',
  version: 'etcd_server_version',
  hasLeader: 'etcd_server_has_leader',
  isLeader: 'etcd_server_is_leader',
  isLearner: 'etcd_server_is_learner',
  committedIndex: 'etcd_server_proposals_committed_total',
  appliedIndex: 'etcd_server_proposals_applied_total',
  revision: 'etcd_debugging_mvcc_current_revision',
  compactRevision: 'etcd_debugging_mvcc_compact_revision',
  keys: 'etcd_debugging_mvcc_keys_total',
  bytes: 'etcd_mvcc_db_total_size_in_bytes',
  bytesInUse: 'etcd_mvcc_db_total_size_in_use_in_bytes',
  quotaBytes: 'etcd_server_quota_backend_bytes',
  hasAutopilot: 'quorate_autopilot_enabled',
  autopilotCompacts: 'quorate_autopilot_compacts',
  walFsync: 'etcd_disk_wal_fsync_duration_seconds_bucket',
  backendCommit: 'etcd_disk_backend_commit_duration_seconds_bucket',
} as const;

/** Combines the status and the metrics of an endpoint. One of them is enough. */
export function readingOf(
  status: etcdserverpb.StatusResponse | Failure,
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
      leader,
      term: status.raftTerm,
      alarms: status.errors.flatMap(alarmIn),
      downgradeTarget: downgradeInfo?.enabled === true ? downgradeInfo.targetVersion : undefined,
    },
    metrics: isFailure(own) ? own : own.metrics,
  };
}

/** The status has the alarms as text. The call Alarm needs a leader, and appends an entry to the log. */
function alarmIn(error: string): Alarm[] {
  const name = /alarm:\s*(\w+)/.exec(error)?.[1];
  return name === undefined ? [] : [{ name, memberId: BigInt(/memberID:\s*(\d+)/.exec(error)?.[1] ?? 0) }];
}

function fromMetrics(text: string): Omit<Reading, 'status'> | Failure {
  const samples = parseMetrics(text, new Set(Object.values(names)));
  const first = (name: keyof typeof names) => samples.get(names[name])?.[0];
  const value = (name: keyof typeof names): number => first(name)?.value ?? 0;
  const id = first('id')?.labels.server_id ?? '';
  if (!/^[\da-f]+$/.test(id)) return { problem: '/metrics is not that of a member' };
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
      compactRevision: first('compactRevision')?.value,
      keys: value('keys'),
      walFsync: bucketsOf(samples.get(names.walFsync)),
      backendCommit: bucketsOf(samples.get(names.backendCommit)),
    },
  };
}
