import { exponentialBounds, type Metrics } from '@quorate/base';
import type { ReplicaMetrics } from '../loop/replica-metrics.ts';
import type { ReplicaStatus } from './api.ts';

/** The parts that the server shares use the server's names, which would set off the alerts of a real etcd. */
export const replicaName = (name: string): string => name.replace(/^(etcd_(debugging_)?|quorate_)/, 'replica_');

export function renamed(metrics: Metrics): Metrics {
  return {
    counter: (name, ...rest) => metrics.counter(replicaName(name), ...rest),
    gauge: (name, ...rest) => metrics.gauge(replicaName(name), ...rest),
    histogram: (name, ...rest) => metrics.histogram(replicaName(name), ...rest),
    removeSeries: (label, value) => metrics.removeSeries?.(label, value),
  };
}

export function loopMetrics(metrics: Metrics): ReplicaMetrics {
  const counter = (name: string, help: string) => metrics.counter(`replica_${name}_total`, help);
  const seconds = metrics.histogram(
    'replica_proposal_duration_seconds',
    'The time until a batch of commands is applied.',
    exponentialBounds(0.00025, 2, 16),
  );
  const failed = counter('proposals_failed', 'Batches of commands that were dropped or have timed out.');
  const leaders = counter('leader_changes', 'The number of leader changes that this node has seen.');
  const reads = counter('read_retries', 'Batches of reads that were repeated.');
  const late = counter('late_heartbeats', 'Heartbeats that this node has sent late.');
  const restoring = metrics.gauge('replica_restoring', '1 while the node restores a snapshot from the leader.');
  const stallHelp =
    'The number of times that a slow disk or a blocked event loop has stalled the node for an election timeout.';
  return {
    requestEnded: (_kind, tookMs, isApplied) => (isApplied ? seconds.observe(tookMs / 1000) : failed.add(1)),
    leaderChanged: () => leaders.add(1),
    readIndexesSlow: (count) => reads.add(count),
    readIndexesFailed: (count) => reads.add(count),
    heartbeatsLate: () => late.add(1),
    installingSnapshot: (isInstalling) => restoring.set(Number(isInstalling)),
    stalled: (what) => metrics.counter('replica_stalls_total', stallHelp, { what }).add(1),
  };
}

export function setStatusGauges(metrics: Metrics, status: ReplicaStatus, waitingCalls: number): void {
  const set = (name: string, help: string, value: number | boolean) =>
    metrics.gauge(`replica_${name}`, help).set(Number(value));
  set('has_leader', '1 if the node knows a leader.', status.leader !== undefined);
  set('is_leader', '1 if the node is the leader.', status.role === 'leader');
  set('term', 'The raft term.', status.term);
  set('position', 'The number of applied commands.', status.position);
  set('commit_index', 'The index of the last committed entry.', status.commitIndex);
  set('applied_index', 'The index of the last applied entry.', status.appliedIndex);
  set('members', 'The number of members.', status.members.length);
  set(
    'members_connected',
    'The number of connected members, including this node.',
    status.members.filter((each) => each.isConnected).length,
  );
  set('waiting_calls', 'The number of calls that are waiting for their result.', waitingCalls);
}
