import type { Disk, Logger, Metrics, Random } from '@quorate/base';
import {
  areCompatible,
  type DataDirectoryLayout,
  type Instance,
  type InstanceRecord,
  instanceFromText,
  isBeginning,
  type Replaced,
  type Successor,
  writeInstanceRecord,
} from '@quorate/storage';
import { type Candidate, newInstanceId, readCandidate } from './candidate.ts';

export interface ClusterInstanceDeps {
  readonly disk: Disk;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly random: Random;
  readonly isMember: (id: bigint) => boolean;
  readonly onFatal: (error: unknown) => void;
}

export interface ClusterInstanceOptions {
  readonly layout: DataDirectoryLayout;
  readonly record: InstanceRecord;
  /** The member applies every entry after this index, and no earlier one that it lacks can have a candidate. */
  readonly watchedIndex: number;
}

/**
 * Holds the instance of this member, and takes its id from the first candidate in the log. docs/decisions/0027 has the
 * argument.
 */
export class ClusterInstance {
  /** Other members learn only what is durable. */
  record: InstanceRecord;
  private readonly deps: ClusterInstanceDeps;
  private readonly layout: DataDirectoryLayout;
  /** The record that is durable once {@link saved} resolves. */
  private next: InstanceRecord;
  private saved: Promise<void> = Promise.resolve();
  /** This member has applied every entry after this index, and none had a candidate. */
  private watchedIndex: number;
  private isStopped = false;

  constructor(deps: ClusterInstanceDeps, { layout, record, watchedIndex }: ClusterInstanceOptions) {
    this.deps = deps;
    this.layout = layout;
    this.record = record;
    this.next = record;
    this.watchedIndex = watchedIndex;
    this.exportMetric();
  }

  get current(): Instance {
    return this.record.instance;
  }

  /** Tells whether a member that names this instance cannot exchange entries with this one. etcd names none. */
  differsFrom(text: string | undefined): boolean {
    const other = instanceFromText(text ?? '');
    return other !== undefined && !areCompatible(this.current, other);
  }

  /** Resolves when all changes so far are durable, or the member has failed. */
  whenSaved(): Promise<void> {
    return this.saved;
  }

  stop(): Promise<void> {
    this.isStopped = true;
    return this.saved;
  }

  /** Returns a candidate if this member has seen its cluster's log from the beginning, without one. */
  firstCandidate(): Candidate | undefined {
    const { instance } = this.next;
    if (this.watchedIndex > 0 || !isBeginning(instance)) return undefined;
    return { instance: { ...instance, id: newInstanceId(this.deps.random) }, afterIndex: 0 };
  }

  /** Returns a candidate for an older cluster. Call it when every member has applied this index and has no id. */
  laterCandidate(afterIndex: number): Candidate {
    return { instance: { origin: 'upgraded', id: newInstanceId(this.deps.random) }, afterIndex };
  }

  /** A candidate counts only where it is known to be the first. Other members get the id by asking. */
  membershipEntryApplied(data: Uint8Array, index: number): void {
    const candidate = this.next.instance.id === undefined ? readCandidate(data) : undefined;
    if (candidate === undefined) return;
    if (this.watchedIndex <= candidate.afterIndex) this.adopt(candidate.instance);
    this.watchedIndex = Math.max(this.watchedIndex, index);
  }

  snapshotInstalled({ appliedIndex }: { readonly appliedIndex: number }): void {
    this.watchedIndex = Math.max(this.watchedIndex, appliedIndex);
  }

  /** The member has caught up, so further entries are new ones. */
  caughtUp(appliedIndex: number): void {
    if (this.watchedIndex === Number.POSITIVE_INFINITY) this.watchedIndex = appliedIndex;
  }

  /** The log has durable entries after its restore, so a restored log beside this record would be a new one. */
  logHasGrown(): void {
    if (this.next.restoredRevision !== undefined) this.save({ ...this.next, restoredRevision: undefined });
  }

  /** Has no effect once the member has an id. */
  adopt(instance: Instance): void {
    if (this.next.instance.id === undefined) this.save({ ...this.next, instance });
  }

  /** Records that another member has shown the same id. */
  confirm(memberId: bigint): void {
    const { isMember } = this.deps;
    const { confirmedIds } = this.next;
    if (confirmedIds.includes(memberId) || !isMember(memberId)) return;
    this.save({ ...this.next, confirmedIds: [...confirmedIds.filter(isMember), memberId] });
  }

  /** Takes over the duty to tell former members. Has no effect if the member has that duty already. */
  adoptReplaced(replaced: Replaced): void {
    if (this.next.replaced === undefined) this.save({ ...this.next, replaced });
  }

  /** Resolves when the record is durable. */
  recordSuccessor(successor: Successor): Promise<void> {
    this.save({ ...this.next, successor });
    return this.saved;
  }

  private save(record: InstanceRecord): void {
    if (this.isStopped) return;
    this.next = record;
    this.saved = this.saved.then(() => this.write()).catch(this.deps.onFatal);
  }

  private async write(): Promise<void> {
    const { next, record } = this;
    if (next === record) return;
    await writeInstanceRecord(this.deps.disk, this.layout, next);
    this.record = next;
    if (next.instance === record.instance) return;
    this.deps.logger.info('recorded the instance of the cluster', { ...next.instance });
    this.exportMetric();
  }

  private exportMetric(): void {
    const { id } = this.current;
    if (id === undefined) return;
    const help =
      'Always 1. The label has the instance id, a random id that tells apart clusters with the same cluster id.';
    const { metrics } = this.deps;
    metrics.gauge('quorate_cluster_instance_info', help, { instance_id: id }).set(1);
    const oldHelp = 'The same as quorate_cluster_instance_info. Prometheus renames the label to exported_instance.';
    metrics.gauge('quorate_cluster_instance', oldHelp, { instance: id }).set(1);
  }
}
