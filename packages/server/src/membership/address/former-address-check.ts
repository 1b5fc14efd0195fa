import { quorumOf } from '@quorate/base';
import { type Message, MessageType } from '@quorate/raft';
import { type Answer, ask, type Finding, type TwinSearch, type TwinSearchDeps } from './find-twin.ts';
import { compareLogEnds, type LogEnd } from './log-end.ts';

type State =
  /** These voters know this member only at its listed URLs. */
  | { readonly kind: 'asking'; readonly informedIds: ReadonlySet<bigint> }
  /** A log that is at least as new as `newest` has all entries that another directory has helped to commit. */
  | { readonly kind: 'answered'; readonly newest: LogEnd };

const advice =
  'If the member has moved, start it with its newer directory, and delete this one. ' +
  'If it has never run at the listed peer URLs, start the other members, or advertise the listed URLs.';

/**
 * Checks a member that starts at URLs from which its own list has moved it. A copy of its directory may have formed a
 * majority at the listed URLs, with any of the other voters (docs/spec/start.md#a-former-address).
 */
export class FormerAddressCheck {
  private readonly deps: TwinSearchDeps;
  private state: State = { kind: 'asking', informedIds: new Set() };

  constructor(deps: TwinSearchDeps) {
    this.deps = deps;
  }

  /** Tells whether a message of this member has come through the listed URLs, which therefore lead to this process. */
  isInformed(id: bigint): boolean {
    return this.state.kind === 'asking' && this.state.informedIds.has(id);
  }

  /** Keeps this member from electing or following a leader that may lack committed entries. */
  admits({ type, term, logTerm, index }: Message): boolean {
    if (this.state.kind === 'asking') return true;
    const { newest } = this.state;
    if (type === MessageType.MsgVote || type === MessageType.MsgPreVote)
      return compareLogEnds({ term: logTerm, index }, newest) >= 0;
    if (type === MessageType.MsgVoteResp || type === MessageType.MsgPreVoteResp)
      return compareLogEnds(this.deps.lastEntry(), newest) >= 0;
    return type !== MessageType.MsgApp || term >= newest.term;
  }

  /** Returns a doubt until the other voters have told the end of the newest log. */
  async askVoters(search: TwinSearch): Promise<Finding | undefined> {
    const { cluster, memberId } = this.deps;
    const voters = cluster.members.filter(({ isLearner }) => !isLearner);
    const others = voters.filter(({ id }) => id !== memberId);
    // No majority includes a learner, and the only voter has no witness.
    if (this.state.kind === 'answered' || others.length === voters.length || others.length === 0) return undefined;
    const found = await Promise.all(
      others.map(async ({ id, peerUrls }) => {
        const answers = await Promise.all(peerUrls.map((url) => ask(this.deps, search, url, true)));
        return answers.find((answer) => isWitness(answer, id));
      }),
    );
    const witnesses = found.filter((answer) => answer !== undefined);
    const reports = witnesses.flatMap((answer) => (answer.kind === 'other' ? answer.report : []));
    // Each majority that includes this member's id has one of so many other voters.
    const needed = voters.length - quorumOf(voters.length) + 1;
    const hasLeader = reports.some((report) => report.hasCaughtUp && report.acknowledgedIndex !== undefined);
    if (witnesses.length >= needed || hasLeader) {
      const ends = reports.flatMap(({ last }) => last ?? []).sort(compareLogEnds);
      this.state = { kind: 'answered', newest: ends.at(-1) ?? this.deps.lastEntry() };
      return undefined;
    }
    const informed = reports.filter(({ knownUrls }) => knownUrls?.every((url) => search.urls.includes(url)));
    this.state = { kind: 'asking', informedIds: new Set(informed.map((report) => report.memberId)) };
    const reason = `this member was moved to the listed URLs, and only ${witnesses.length} of ${needed} necessary voters tell what it has done there`;
    return { kind: 'doubt', reason, advice, askedUrls: [] };
  }
}

/** etcd tells neither its member id nor its log. */
const isWitness = (answer: Answer, id: bigint): boolean =>
  answer.kind === 'etcd' || (answer.kind === 'other' && answer.report.memberId === id && !answer.report.isConnected);
