import { jointVoteResult, sortedIds } from '../quorum/joint.ts';
import { majorityCommittedIndex } from '../quorum/majority.ts';
import type { VoteResult } from '../quorum/vote-result.ts';
import { type Configuration, emptyConfiguration, isVoter } from './configuration.ts';
import { Inflights } from './inflights.ts';
import type { Progress } from './progress.ts';

/** Progress by node id. */
export type ProgressMap = ReadonlyMap<bigint, Progress>;

/** The counted votes of an election. */
export interface VoteTally {
  /** The number of voters that voted yes. */
  readonly granted: number;
  /** The number of voters that voted no. */
  readonly rejected: number;
  /** The result under the current configuration. */
  readonly result: VoteResult;
}

/** Up to this number of nodes, a search through all of them is faster than hashing the id. */
const SCAN_MAX = 9;

const matchOf = (progress: Progress): number => progress.match;

/** The configuration, the progress of each node, and the votes of a running election. */
export class ProgressTracker {
  /** The configuration in force. */
  config: Configuration = emptyConfiguration;
  /** The progress of each node in {@link config}, and of no other node. */
  progress: ProgressMap = new Map();
  /** All elements of {@link progress} in ascending order of ids. Messages to all nodes are sent in this order. */
  ordered: readonly Progress[] = [];
  /** The voters of the two halves of the configuration. */
  private incoming: readonly Progress[] = [];
  private outgoing: readonly Progress[] = [];
  /**
   * The votes of the current election. The map exists only during an election, because few of many raft groups have
   * one.
   */
  private votes: Map<bigint, boolean> | undefined = undefined;
  private readonly inflightMessagesMax: number;
  private readonly inflightBytesMax: number;

  /**
   * Creates a tracker without nodes. The limits apply to the `Inflights` window of each node, in messages and in
   * payload bytes.
   */
  constructor(inflightMessagesMax: number, inflightBytesMax: number) {
    this.inflightMessagesMax = inflightMessagesMax;
    this.inflightBytesMax = inflightBytesMax;
  }

  /** Returns a tracker with the same limits and without nodes. */
  fresh(): ProgressTracker {
    return new ProgressTracker(this.inflightMessagesMax, this.inflightBytesMax);
  }

  /** Creates an empty window with the tracker's limits, for a new node. */
  newInflights(): Inflights {
    return new Inflights(this.inflightMessagesMax, this.inflightBytesMax);
  }

  /** Switches to a configuration. `progress` must contain exactly the nodes of that configuration. */
  switchTo(config: Configuration, progress: ProgressMap): void {
    this.config = config;
    this.progress = progress;
    const progressOf = (id: bigint) => progress.get(id) as Progress;
    this.ordered = sortedIds(progress.keys()).map(progressOf);
    this.incoming = [...config.incoming].map(progressOf);
    this.outgoing = [...config.outgoing].map(progressOf);
  }

  /** Returns the progress of a node; undefined when it is not in the configuration. */
  find(id: bigint): Progress | undefined {
    const { ordered } = this;
    if (ordered.length > SCAN_MAX) return this.progress.get(id);
    for (const progress of ordered) if (progress.id === id) return progress;
    return undefined;
  }

  /** Tells whether there is only one voter. In that case an entry is committed as soon as this voter has stored it. */
  isSingleton(): boolean {
    return this.config.incoming.size === 1 && this.config.outgoing.size === 0;
  }

  /** Returns the highest index that is committed according to the acknowledgements of the voters. */
  committed(): number {
    const incoming = majorityCommittedIndex(this.incoming, matchOf);
    if (this.outgoing.length === 0) return incoming;
    return Math.min(incoming, majorityCommittedIndex(this.outgoing, matchOf));
  }

  /** Tells whether the voters with `recentActive` are a quorum. */
  isQuorumActive(): boolean {
    return jointVoteResult(this.config, (id) => this.progress.get(id)?.recentActive === true) === 'VoteWon';
  }

  /** Removes the votes of the previous election. */
  resetVotes(): void {
    this.votes = undefined;
  }

  /** Records a vote. Only the first vote of a node is valid. */
  recordVote(id: bigint, granted: boolean): void {
    this.votes ??= new Map();
    if (!this.votes.has(id)) this.votes.set(id, granted);
  }

  /** Counts the votes of the current voters. Other nodes may have voted under an older configuration. */
  tallyVotes(): VoteTally {
    let granted = 0;
    let rejected = 0;
    for (const [id, vote] of this.votes ?? []) {
      if (!isVoter(this.config, id)) continue;
      if (vote) granted++;
      else rejected++;
    }
    return { granted, rejected, result: jointVoteResult(this.config, (id) => this.votes?.get(id)) };
  }
}
