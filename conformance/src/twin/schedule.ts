import { SeededRandom } from '@quorate/base';
import { RandomChoices } from '../support/random-choices.ts';

/** The order is also the order in which the faults of a pair begin: strace attaches only to a running member. */
export const faultKinds = [
  'hanging disk',
  'frozen volume',
  'resets',
  'broken streams',
  'delay',
  'long delay',
  'isolation',
  'one-way partition',
  'partial partition',
  'transfer',
  'pause',
  'pause of all',
  'stop',
  'kill',
  'kill of all',
  'wipe',
  'replacement',
  'new member',
  'crowded host',
  'crowded host with priority',
] as const;

export type FaultKind = (typeof faultKinds)[number];

export interface Fault {
  readonly kind: FaultKind;
  /** The rank of the affected member when the step begins. The leader has the rank 0. */
  readonly rank: number;
  /** The seed of the fault's further choices. */
  readonly seed: number;
}

/** One fault or a pair of faults, after which the cluster recovers. */
export interface Step {
  readonly faults: readonly Fault[];
  readonly durationMs: number;
  /** The index of the member that leads a mixed cluster at first. Otherwise Quorate would win most elections. */
  readonly leaderIndex: number;
}

const DURATION_MS_MIN = 2000;
const DURATION_MS_MAX = 7000;
const membershipKinds: readonly FaultKind[] = ['wipe', 'replacement', 'new member'];
const kindsOfAll: readonly FaultKind[] = ['pause of all', 'kill of all', 'crowded host', 'crowded host with priority'];
const diskAndNetworkKinds = faultKinds.slice(0, faultKinds.indexOf('transfer'));

function canPair(one: FaultKind, other: FaultKind): boolean {
  // Two members without data can be the majority that had a write.
  if (membershipKinds.includes(one) && membershipKinds.includes(other)) return false;
  if (kindsOfAll.includes(one)) return diskAndNetworkKinds.includes(other);
  return !kindsOfAll.includes(other) || canPair(other, one);
}

/** Draws steps for clusters of any size. Every kind of fault comes once before a kind comes again. */
export class Schedule {
  private readonly choices: RandomChoices;
  private deck: FaultKind[] = [];

  constructor(seed: number) {
    this.choices = new RandomChoices(new SeededRandom(seed));
  }

  /** Returns steps with this number of faults in total. */
  draw(faultCount: number, size: number): Step[] {
    const steps: Step[] = [];
    for (let left = faultCount; left > 0; left -= steps.at(-1)?.faults.length ?? 0) {
      steps.push(this.drawStep(size, left > 1 && this.choices.chance(50)));
    }
    return steps;
  }

  private drawStep(size: number, isPair: boolean): Step {
    const { choices } = this;
    if (this.deck.length === 0) this.deck = [...faultKinds];
    const [kind] = this.deck.splice(choices.below(this.deck.length), 1) as [FaultKind];
    const rank = choices.chance(60) ? 0 : 1 + choices.below(size - 1);
    const faults = [this.fault(kind, rank)];
    if (isPair) {
      const otherRank = rank > 0 && choices.chance(60) ? 0 : (rank + 1 + choices.below(size - 1)) % size;
      faults.push(this.fault(choices.pick(faultKinds.filter((other) => canPair(kind, other))), otherRank));
    }
    return {
      faults: faults.sort((one, other) => faultKinds.indexOf(one.kind) - faultKinds.indexOf(other.kind)),
      durationMs: DURATION_MS_MIN + choices.below(DURATION_MS_MAX - DURATION_MS_MIN),
      leaderIndex: choices.below(size),
    };
  }

  private fault(kind: FaultKind, rank: number): Fault {
    return { kind, rank, seed: this.choices.below(2 ** 31) };
  }
}

export function describeStep({ faults, durationMs }: Step): string {
  const describe = ({ kind, rank }: Fault): string =>
    kindsOfAll.includes(kind) || kind === 'new member'
      ? kind
      : `${kind} (${rank === 0 ? 'leader' : `follower ${rank}`})`;
  return `${faults.map(describe).join(' and ')} for ${(durationMs / 1000).toFixed(1)} s`;
}
