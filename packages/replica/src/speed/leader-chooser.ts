import { backoffMs, type LogFields } from '@quorate/base';
import type { Replica } from '../loop/replica.ts';
import { causes, chooseLeader, type MemberSpeed } from './compare-members.ts';
import { Lasting } from './lasting.ts';
import type { TransferRecord } from './speed-report.ts';

export interface LeaderChooserDeps {
  readonly memberId: bigint;
  readonly replica: Pick<
    Replica<unknown, unknown>,
    'isEstablishedLeader' | 'term' | 'committedIndex' | 'configuration' | 'successorsAmong' | 'matchOf'
  >;
  /** Returns the name of a member in logs and metrics. */
  readonly nameOf: (id: bigint) => string;
  /** Logs a transfer and starts it. It is undefined on a member that only measures. */
  readonly transfer: ((to: bigint, reason: string, figures: LogFields) => void) | undefined;
}

/** In election timeouts: the pause after a transfer doubles from the first to the longest value. */
const firstPause = 10;
const longestPause = 300;
/** After this number of election timeouts without a transfer, the pauses are short again. */
const calmElections = 1800;

const reasons = {
  connections: 'the other member reaches members that the leader does not reach',
  speed: 'the other member is clearly and lastingly faster',
  priority: 'the other member has a higher priority',
} as const;

/** Transfers the leadership to a member that is lastingly better, with growing pauses between the transfers. */
export class LeaderChooser {
  private readonly deps: LeaderChooserDeps;
  private readonly electionMs: number;
  private readonly better: Lasting<bigint>;
  /** The members pass this record on, so the pauses also hold for the next leader. */
  private last: { readonly term: number; readonly count: number; readonly atMs: number } | undefined;
  /** A member has caught up if it has stored the entries that were committed in the previous round. */
  private previousCommit = 0;

  constructor(deps: LeaderChooserDeps, electionMs: number) {
    this.deps = deps;
    this.electionMs = electionMs;
    this.better = new Lasting(electionMs);
  }

  /** Tells whether the last round has found a better leader, even if the transfer is not due yet. */
  get hasChoice(): boolean {
    return this.better.hasFindings;
  }

  lastTransfer(nowMs: number): TransferRecord | undefined {
    return this.last && { term: this.last.term, count: this.last.count, agoMs: nowMs - this.last.atMs };
  }

  /** Takes the record of another member, if that record is newer. */
  learn({ term, count, agoMs }: TransferRecord, nowMs: number): void {
    const { last } = this;
    const isNewer = last === undefined || term > last.term || (term === last.term && count > last.count);
    if (isNewer) this.last = { term, count, atMs: nowMs - agoMs };
  }

  round(speeds: readonly MemberSpeed[], nowMs: number): void {
    const { memberId, replica, transfer, nameOf } = this.deps;
    const own = speeds.find(({ id }) => id === memberId);
    if (transfer === undefined || own === undefined) return;
    const choices = replica.isEstablishedLeader ? chooseLeader(own, this.candidates(speeds), this.electionMs) : [];
    this.previousCommit = replica.committedIndex;
    const [to] = this.better.update(
      choices.map(({ member }) => member.id),
      nowMs,
    );
    const choice = choices.find(({ member }) => member.id === to);
    const { count = 0, agoMs = Infinity } = this.lastTransfer(nowMs) ?? {};
    if (choice === undefined || agoMs < this.pauseMs(count)) return;
    this.last = { term: replica.term, count: agoMs > calmElections * this.electionMs ? 1 : count + 1, atMs: nowMs };
    transfer(choice.member.id, reasons[choice.reason], {
      to: nameOf(choice.member.id),
      'leader-figures': figuresOf(own),
      'successor-figures': figuresOf(choice.member),
      'next-transfer-after': `${this.pauseMs(this.last.count) / 1000}s`,
    });
  }

  private candidates(speeds: readonly MemberSpeed[]): MemberSpeed[] {
    const { replica } = this.deps;
    const able = replica.successorsAmong(replica.configuration.voters);
    return speeds.filter(({ id }) => able.includes(id) && (replica.matchOf(id) ?? 0) >= this.previousCommit);
  }

  private pauseMs(count: number): number {
    return backoffMs(firstPause, count, longestPause) * this.electionMs;
  }
}

function figuresOf({ delaysMs, reached, priority }: MemberSpeed): string {
  const delays = causes.map((cause) => `${cause} ${delaysMs[cause].toFixed(1)}ms`);
  return [...delays, `reaches ${reached.size - 1}`, `priority ${priority}`].join(', ');
}
