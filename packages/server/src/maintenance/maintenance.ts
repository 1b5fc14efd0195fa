import { errors, etcdserverpb } from '@quorate/api';
import { disarmNoSpace } from '@quorate/autopilot';
import { type Clock, CodedError, type Logger, messageOf, PeriodicTask } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import { bootstrapTerm } from '@quorate/recovery';
import { readBarrier } from '@quorate/replica/core';
import {
  type AlarmStore,
  type Cluster,
  hashKeys,
  type MvccStore,
  memberIdText,
  type Quota,
} from '@quorate/state-machine';
import { formatDuration } from '@quorate/text-formats';
import type { RequestSpans } from '../calls/request-spans.ts';
import type { MemberConfig } from '../config/config.ts';
import type { LinearizableReads } from '../replica/member-replica.ts';
import { type Proposals, proposeRequest, RequestField } from '../replica/proposals.ts';
import { alarmCalls, encodeAlarm } from './alarm-request.ts';
import { type AutoCompaction, makeAutoCompaction } from './auto-compaction.ts';
import { CorruptionCheck } from './corruption-check.ts';
import { fetchPeerHashes } from './peer-hashes.ts';

export interface MaintenanceDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly cluster: Pick<Cluster, 'members'>;
  readonly peerClient: Pick<PeerClient, 'hashKeys'>;
  readonly replica: Proposals & Pick<LinearizableReads, 'linearizableRead'> & { readonly isLeader: boolean };
  readonly alarms: AlarmStore;
  readonly quota: Quota;
  readonly spans?: RequestSpans | undefined;
  /** Returns the current store. A snapshot from the leader replaces it. */
  readonly store: () => MvccStore;
}

export interface MaintenanceOptions
  extends Pick<
    MemberConfig,
    'autoCompaction' | 'corruptCheckMs' | 'compactHashCheckMs' | 'autoDisarmNoSpace' | 'featureGates'
  > {
  readonly requestTimeoutMs: number;
}

/** The interval at which a member checks whether its database has free space again. */
const noSpaceCheckMs = 5_000;
/** This share of the quota must be free. Otherwise the next few writes would raise the alarm again. */
const freeShare = 0.1;

/** Runs the periodic tasks of a member: auto-compaction, corruption checks and disarming its NOSPACE alarm. */
export class Maintenance {
  private readonly deps: MaintenanceDeps;
  private readonly options: MaintenanceOptions;
  private readonly check: CorruptionCheck;
  private readonly tasks: (AutoCompaction | PeriodicTask)[];
  /** The database is that of a restore, and no leader has added an entry yet. */
  private readonly isRestored: boolean;
  private isStopped = false;

  constructor(deps: MaintenanceDeps, options: MaintenanceOptions) {
    this.deps = deps;
    this.options = options;
    this.isRestored = deps.store().backend.consistentTerm === bootstrapTerm;
    this.check = this.makeCheck();
    this.tasks = this.makeTasks();
  }

  /**
   * Runs the initial corruption check, if it is enabled and the member has data. Call it before the member serves
   * clients.
   * @throws CodedError `member/inconsistent`
   */
  async checkInitially(): Promise<void> {
    const { deps, options } = this;
    if (options.featureGates.get('InitialCorruptCheck') !== true || deps.store().backend.consistentIndex === 0) return;
    try {
      await this.check.initialCheck();
    } catch (error) {
      deps.logger.error('checkInitialHashKV failed', { error: messageOf(error) });
      throw error;
    }
  }

  start(): void {
    const { corruptCheckMs } = this.options;
    if (corruptCheckMs > 0) {
      const fields = { 'local-member-id': memberIdText(this.deps.memberId), interval: formatDuration(corruptCheckMs) };
      this.deps.logger.info('enabled corruption checking', fields);
    }
    for (const task of this.tasks) task.start();
    // The alarm in a snapshot is that of the former cluster. The restore itself must not remove it, because etcd's
    // restore keeps it on the other members.
    if (this.isRestored) void this.disarmNoSpace({ decidesForAll: true });
  }

  stop(): void {
    this.isStopped = true;
    for (const task of this.tasks) task.stop();
  }

  private makeTasks(): (AutoCompaction | PeriodicTask)[] {
    const { deps, options, check } = this;
    const { clock, replica, store } = deps;
    const { autoCompaction, corruptCheckMs, compactHashCheckMs, autoDisarmNoSpace, featureGates } = options;
    const tasks: (AutoCompaction | PeriodicTask)[] = [];
    const every = (ms: number, action: () => Promise<void>) => tasks.push(new PeriodicTask(clock, ms, action));
    if (autoCompaction !== undefined) {
      const revision = () => store().currentRevision;
      const descent = () => store().descent;
      const compactionDeps = { ...deps, proposals: replica, isLeader: () => replica.isLeader, revision, descent };
      tasks.push(makeAutoCompaction(compactionDeps, autoCompaction));
    }
    if (corruptCheckMs > 0) every(corruptCheckMs, () => this.asLeader(() => check.periodicCheck()));
    if (featureGates.get('CompactHashCheck') === true) {
      every(compactHashCheckMs, () => this.asLeader(() => check.compactHashCheck()));
    }
    if (autoDisarmNoSpace) every(noSpaceCheckMs, () => this.disarmNoSpace());
    return tasks;
  }

  private disarmNoSpace({ decidesForAll = false } = {}): Promise<void> {
    const { logger, memberId, cluster, alarms, replica, quota } = this.deps;
    const fieldsOf = (id: bigint) => ({ 'quota-size-bytes': quota.bytes, 'alarm-member-id': id });
    const member = { memberId, cluster, ...alarmCalls(alarms, replica) };
    return disarmNoSpace(member, {
      hasSpace: () => quota.allows(quota.bytes * freeShare),
      decidesFor: () => decidesForAll,
      onDisarm: (id) => logger.info('the database has room again; disarming alarm NOSPACE', fieldsOf(id)),
      onFailure: (id, error) => logger.warn('failed to disarm alarm NOSPACE', { ...fieldsOf(id), error }),
    });
  }

  private async asLeader(check: () => Promise<void>): Promise<void> {
    const { replica, logger } = this.deps;
    if (!replica.isLeader) return;
    await check().catch((error: unknown) => {
      if (!this.isStopped) logger.warn('failed to check hash KV', { error: String(error) });
    });
  }

  private makeCheck(): CorruptionCheck {
    const { deps, options } = this;
    const { requestTimeoutMs } = options;
    return new CorruptionCheck({
      ...deps,
      requestTimeoutMs,
      hash: (revision) => hashKeys(deps.store(), revision),
      compactionHashes: () => deps.store().compactionHashes.list(),
      fetchPeerHashes: (revision) => fetchPeerHashes(deps, revision, requestTimeoutMs),
      catchUp: async () => {
        const error = await readBarrier(deps.replica);
        if (error !== undefined) throw new CodedError('member/no-read', error);
      },
      raise: (id) => this.raiseCorrupt(id),
    });
  }

  private raiseCorrupt(id: bigint): void {
    const { CORRUPT } = etcdserverpb.AlarmType;
    const { alarms, replica, logger } = this.deps;
    if (this.isStopped || alarms.list(CORRUPT).some(({ memberId }) => memberId === id)) return;
    proposeRequest(replica, RequestField.alarm, encodeAlarm(id, CORRUPT, true)).then((error) => {
      if (error === undefined) return;
      logger.error('failed to raise alarm CORRUPT', { error: errors[error].message });
    });
  }
}
