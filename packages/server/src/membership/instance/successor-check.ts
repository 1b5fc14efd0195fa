import { checkPeerUrls } from '@quorate/api';
import { catchUpPeer } from '@quorate/autopilot';
import { type Clock, withTimeout } from '@quorate/base';
import type { PeerClient, PeerSender } from '@quorate/rafthttp';
import { replacedError } from '@quorate/recovery';
import { historyOfMember, type Successor } from '@quorate/storage';
import { type AskingMember, askInstance, dialSlackMs } from './ask-instance.ts';
import type { ClusterInstance } from './cluster-instance.ts';
import type { Introduction } from './instance-protocol.ts';
import { findRecovered, hasServedThere, type OwnView } from './judge-replacement.ts';

export interface SuccessorCheckDeps extends AskingMember {
  readonly clock: Clock;
  readonly peerClient: PeerClient;
  readonly instance: Pick<ClusterInstance, 'current' | 'recordSuccessor' | 'adoptReplaced'>;
  readonly raft: { readonly isLeader: boolean; hasForgotten(id: bigint): boolean };
  readonly cluster: OwnView['cluster'];
  readonly view: () => OwnView;
  /** Ends all writes and linearizable reads at once. */
  readonly halt: () => void;
  readonly onFatal: (error: unknown) => void;
}

export interface SuccessorCheckOptions {
  readonly electionMs: number;
  readonly dataDir: string;
  /** This process has founded the cluster in an empty directory. */
  readonly isFirstStart: boolean;
}

/** The disk may hang or be full. */
const recordTimeoutMs = 30_000;

/** Stops this member when it learns that another cluster serves in place of its cluster (docs/decisions/0027). */
export class SuccessorCheck {
  private readonly deps: SuccessorCheckDeps;
  private readonly options: SuccessorCheckOptions;
  private hasEnded = false;
  /** The member asks no stranger before this time. It is Infinity during a request. */
  private nextAskMs = 0;

  constructor(deps: SuccessorCheckDeps, options: SuccessorCheckOptions) {
    this.deps = deps;
    this.options = options;
  }

  stop(): void {
    this.hasEnded = true;
  }

  /** Handles the request or the report of another member. */
  heard(sender: Introduction): void {
    const { instance, view } = this.deps;
    if (sender.replaced === undefined) return;
    const { id } = instance.current;
    // The recovered member may leave the cluster before the former members return.
    if (id !== undefined && id === sender.instance.id) instance.adoptReplaced(sender.replaced);
    else void this.giveWay(findRecovered(view(), sender));
  }

  /** Handles a request for raft. Its sender may belong to a cluster whose data this member has lost. */
  met(sender: PeerSender): void {
    const { clock } = this.deps;
    if (!this.isStranger(sender.id) || clock.nowMs() < this.nextAskMs) return;
    this.nextAskMs = Infinity;
    const ask = (url: string) => this.askStranger(sender.id, url).catch(() => undefined);
    void Promise.all((checkPeerUrls(sender.urls) ?? []).map(ask)).then((found) => {
      this.nextAskMs = clock.nowMs() + this.options.electionMs / 4;
      return this.giveWay(found.find((one) => one !== undefined));
    });
  }

  /** Until it leads, the member may still replay the entries that have added the others. */
  private isStranger(id: bigint): boolean {
    const { instance, raft, cluster } = this.deps;
    return instance.current.origin === 'founded' && raft.isLeader && raft.hasForgotten(id) && !cluster.isRemoved(id);
  }

  /** The stranger must have a majority, and may run etcd. @throws CodedError if a request fails */
  private async askStranger(id: bigint, peerUrl: string): Promise<Successor | undefined> {
    const { peerClient, view } = this.deps;
    const timeoutMs = this.options.electionMs + dialSlackMs;
    const isListed = async () => {
      const { clusterId, members } = await peerClient.members(peerUrl, timeoutMs);
      return hasServedThere(view(), clusterId, members) ? clusterId : undefined;
    };
    if ((await isListed()) === undefined) return undefined;
    const report = await askInstance(this.deps, peerUrl, timeoutMs, { catchesUp: true, samples: [] });
    if (report === undefined) await catchUpPeer(peerClient, peerUrl, timeoutMs);
    else if (!report.hasCaughtUp) return undefined;
    const clusterId = await isListed();
    // A restored cluster may be a drill that has used the address of this member for a while.
    const mayBeDrill = !this.options.isFirstStart && (report?.descent?.length ?? 0) > 0;
    if (clusterId === undefined || mayBeDrill || !this.isStranger(id)) return undefined;
    const history = historyOfMember({ ...report, clusterId, revision: undefined });
    const own = view();
    return { cause: 'lost-data', peerUrl, history, lacksWrites: own.history.revision !== 1 || own.hasPendingRequests };
  }

  private async giveWay(successor: Successor | undefined): Promise<void> {
    if (successor === undefined || this.hasEnded) return;
    this.hasEnded = true;
    const { clock, instance, halt, onFatal } = this.deps;
    halt();
    // The record keeps the member from serving after a restart, and the failure may end the process.
    await withTimeout(clock, recordTimeoutMs, instance.recordSuccessor(successor), () => {});
    onFatal(replacedError(successor, this.options.dataDir));
  }
}
