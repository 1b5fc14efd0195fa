import { etcdserverpb, membershippb } from '@quorate/api';
import { type Clock, Deferred, type Logger, memberWarnings, type Timer } from '@quorate/base';
import type { PeerClient } from '@quorate/rafthttp';
import { type Cluster, encodeV2Attributes, hasServed } from '@quorate/state-machine';
import { formatDuration } from '@quorate/text-formats';
import type { LinearizableReads } from '../../replica/member-replica.ts';
import type { EntryProposals } from '../../replica/proposals.ts';
import { type Candidate, withCandidate } from '../instance/candidate.ts';
import { chooseForm, type EntryForm, oldestVersionOf, understandsV3 } from './entry-form.ts';
import { pollVersions } from './member-versions.ts';
import { peerWaitMs } from './version-monitor.ts';

/** The pause before a rejected proposal, or a request for the members' versions, is retried. */
const retryMs = 500;

export interface PublisherDeps {
  readonly clock: Clock;
  readonly proposals: EntryProposals;
  readonly reads: Pick<LinearizableReads, 'linearizableRead'>;
  readonly cluster: Cluster;
  readonly logger: Logger;
  readonly peerClient: Pick<PeerClient, 'version'>;
  readonly memberId: bigint;
  readonly name: string;
  readonly clientUrls: readonly string[];
  readonly clusterId: bigint;
  /** Returns the instance id to propose with the attributes, if the cluster is new. */
  readonly firstCandidate: () => Candidate | undefined;
  /** Runs before each attempt. If it returns an error, the attempt fails. */
  readonly prepare?: ((form: EntryForm) => Promise<string | undefined>) | undefined;
  /** After this time without success the member logs a warning. */
  readonly requestTimeoutMs: number;
  /** The timeout for reading another member's version. */
  readonly pollTimeoutMs: number;
}

/** Publishes this member's name and client URLs through the log, in a format that all members understand. */
export class Publisher {
  private readonly deps: PublisherDeps;
  private isPublishing = false;
  private isPublished = false;
  private isStopped = false;
  private sinceMs: number | undefined;
  private retryTimer: Timer | undefined;
  private waitTimer: Timer | undefined;
  private readonly publication = new Deferred();
  /** Resolves once the entry with the name and client URLs is applied. */
  readonly published = this.publication.promise;
  private readonly failure = new Deferred();

  constructor(deps: PublisherDeps) {
    this.deps = deps;
  }

  /** Waits for {@link published}, but rejects if `prepare` does. */
  whenPublished(): Promise<void> {
    return Promise.race([this.published, this.failure.promise]);
  }

  /** Starts to log warnings while no leader becomes known. */
  start(): void {
    this.waitTimer = this.deps.clock.setTimer(this.deps.requestTimeoutMs, () => {
      if (this.isPublishing) return;
      this.warn('context deadline exceeded');
      this.start();
    });
  }

  /**
   * Starts to publish the attributes, unless it has already started. Call it when a leader is known, and again after
   * each batch of entries until it returns true.
   */
  leaderKnown(): boolean {
    const { cluster, memberId } = this.deps;
    // A member that has just joined must first appear in the log: attributes of an unknown member stop every etcd
    // member.
    if (this.isPublishing || this.isStopped || cluster.member(memberId) === undefined) return this.isPublishing;
    this.isPublishing = true;
    this.publish();
    return true;
  }

  /** Publishes the attributes once more, to carry a candidate. The caller repeats that if it has no effect. */
  proposeCandidate(candidate: Candidate): void {
    const { cluster, memberId, proposals } = this.deps;
    if (!this.isPublished || this.isStopped) return;
    const others = cluster.members.filter((member) => member.id !== memberId);
    // All members run Quorate, which reads both forms.
    const form = chooseForm(cluster.version, others, undefined) ?? 'v3';
    proposals.proposeEntry((id) => this.encode(form, id, candidate), { applied() {}, failed() {} });
  }

  /** Stops all retries. */
  stop(): void {
    this.isStopped = true;
    this.retryTimer?.cancel();
    this.waitTimer?.cancel();
  }

  /**
   * Only a cluster version from 3.5 on decides the format by itself. Otherwise the format depends on the members, and a
   * member that still applies its log knows only some of them.
   */
  private publish(): void {
    if (understandsV3(this.deps.cluster.version)) this.propose('v3');
    else this.deps.reads.linearizableRead({ readable: () => this.chooseFormAndPropose(), failed: this.failed });
  }

  private readonly failed = (symbol: string): void => {
    if (symbol === 'ErrGRPCStopped') return;
    this.warn(symbol);
    this.retry();
  };

  private chooseFormAndPropose(): void {
    const { cluster, memberId } = this.deps;
    // A member waits only at its first start for founders that have never run. Its attributes are in the log since.
    const isRestart = hasServed(cluster.member(memberId));
    const others = cluster.members.filter(
      (member) => member.id !== memberId && !(isRestart && understandsV3(oldestVersionOf(member, cluster.version))),
    );
    const form = chooseForm(cluster.version, others, undefined);
    if (form !== undefined) {
      this.propose(form);
      return;
    }
    pollVersions(this.deps, others, this.deps.pollTimeoutMs).then((versions) => {
      if (this.isStopped) return;
      const knownForm = chooseForm(cluster.version, others, versions) ?? (this.shouldWaitForPeers() ? undefined : 'v3');
      if (knownForm === undefined) this.retry();
      else this.propose(knownForm);
    });
  }

  /**
   * Returns whether to wait longer for members that do not respond. In a new cluster one of them may run a release that
   * supports only one of the formats.
   */
  private shouldWaitForPeers(): boolean {
    const nowMs = this.deps.clock.nowMs();
    this.sinceMs ??= nowMs;
    return nowMs - this.sinceMs < peerWaitMs;
  }

  private propose(form: EntryForm): void {
    const { prepare } = this.deps;
    if (prepare === undefined) this.proposeAttributes(form);
    else
      void prepare(form).then(
        (error) => {
          if (this.isStopped) return;
          if (error === undefined) this.proposeAttributes(form);
          else this.failed(error);
        },
        (error: unknown) => this.failure.reject(error),
      );
  }

  private proposeAttributes(form: EntryForm): void {
    const { clusterId, proposals, logger, firstCandidate } = this.deps;
    const outcome = {
      applied: () => {
        logger.info('published local member to cluster through raft', { ...this.fields(), 'cluster-id': clusterId });
        this.isPublished = true;
        this.publication.resolve();
      },
      failed: this.failed,
    };
    proposals.proposeEntry((id) => this.encode(form, id, firstCandidate()), outcome);
  }

  private encode(form: EntryForm, id: bigint, candidate: Candidate | undefined): Uint8Array {
    const { memberId, name, clientUrls } = this.deps;
    const { InternalRaftRequest, RequestHeader } = etcdserverpb;
    const memberAttributes = membershippb.Attributes.create({ name, clientUrls: [...clientUrls] });
    const clusterMemberAttrSet = membershippb.ClusterMemberAttrSetRequest.create({ memberId, memberAttributes });
    const request =
      form === 'v2'
        ? encodeV2Attributes(id, memberId, name, clientUrls)
        : InternalRaftRequest.encode(
            InternalRaftRequest.create({ header: RequestHeader.create({ id }), clusterMemberAttrSet }),
          );
    return candidate === undefined ? request : withCandidate(request, candidate);
  }

  private warn(error: string): void {
    this.deps.logger.warn(memberWarnings.publishFailed, { ...this.fields(), error });
  }

  private fields(): Readonly<Record<string, unknown>> {
    const { memberId, name, clientUrls, requestTimeoutMs } = this.deps;
    return {
      'local-member-id': memberId,
      'local-member-attributes': `{Name:${name} ClientURLs:[${clientUrls.join(' ')}]}`,
      'publish-timeout': formatDuration(requestTimeoutMs),
    };
  }

  /**
   * Publishes again after a pause. Without the pause, a rejected proposal would be repeated endlessly in the same turn.
   */
  private retry(): void {
    this.retryTimer = this.deps.clock.setTimer(retryMs, () => this.publish());
  }
}
