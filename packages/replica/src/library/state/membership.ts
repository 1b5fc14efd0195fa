import { utf8ToBytes } from '@quorate/base';
import { type ConfChange, ConfChangeType } from '@quorate/raft';
import { jsonBytes } from '../format/items.ts';
import type { Address } from '../settings.ts';

/** A member passes through these stages only in this order, so that a repeated change has no effect. */
const stages = ['learner', 'catching-up', 'voter', 'removed'] as const;
export type Stage = (typeof stages)[number];

/** A member. As the context of a configuration change it is the state after that change. */
export interface Member extends Address {
  readonly stage: Stage;
}

/** Returns the 64-bit FNV-1a hash. */
export function hashOf(text: string): bigint {
  let hash = 0xcbf2_9ce4_8422_2325n;
  for (const byte of utf8ToBytes(text)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n);
  return hash;
}

/** A number is its own id in raft, so that it can be recognized in the log. */
export const raftIdOf = (id: string): bigint => (/^[1-9]\d{0,14}$/.test(id) ? BigInt(id) : hashOf(id));

export function confChangeOf({ id, url, stage }: Member): Omit<ConfChange, 'id'> {
  let type: ConfChangeType = ConfChangeType.AddLearnerNode;
  if (stage === 'voter') type = ConfChangeType.AddNode;
  else if (stage === 'removed') type = ConfChangeType.RemoveNode;
  return { type, nodeId: raftIdOf(id), context: jsonBytes({ id, url, stage }) };
}

/** The members at one index of the log. The object is immutable. */
export class Membership {
  /** It includes the removed members. */
  readonly all: readonly Member[];
  readonly current: readonly Member[];
  readonly voters: readonly Member[];
  private readonly byRaftId: ReadonlyMap<bigint, Member>;

  constructor(all: readonly Member[]) {
    this.all = all;
    this.current = all.filter(({ stage }) => stage !== 'removed');
    this.voters = all.filter(({ stage }) => stage === 'voter');
    this.byRaftId = new Map(all.map((member) => [raftIdOf(member.id), member]));
  }

  get(id: string): Member | undefined {
    return this.all.find((member) => member.id === id);
  }

  withRaftId(raftId: bigint): Member | undefined {
    return this.byRaftId.get(raftId);
  }

  hasReached({ id, stage }: Member): boolean {
    const known = this.get(id);
    return known !== undefined && stages.indexOf(known.stage) >= stages.indexOf(stage);
  }

  /** Returns why a change is not possible. */
  problemWith({ id, url, stage }: Member): string | undefined {
    const known = this.get(id);
    if (stage === 'removed')
      return known?.stage === 'voter' && this.voters.length === 1 ? `node ${id} is the last voter` : undefined;
    if (known?.stage === 'removed') return `node ${id} was removed, and its id cannot be used again`;
    if (known !== undefined && known.url !== url) return `node ${id} has the URL ${known.url}, not ${url}`;
    const owner = this.current.find((member) => member.url === url && member.id !== id);
    return owner === undefined ? undefined : `${url} is the URL of node ${owner.id}`;
  }

  /** Returns this object if the change is repeated or not possible. */
  after(change: Member): Membership {
    if (this.hasReached(change) || this.problemWith(change) !== undefined) return this;
    const known = this.get(change.id);
    return new Membership(known === undefined ? [...this.all, change] : this.all.with(this.all.indexOf(known), change));
  }
}
