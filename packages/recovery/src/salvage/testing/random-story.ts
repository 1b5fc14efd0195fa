import assert from 'node:assert/strict';
import { etcdserverpb } from '@quorate/api';
import { latin1ToBytes, nextBelow, SeededRandom } from '@quorate/base';
import type { Revisions } from '../positions.ts';
import { compareOf, deleteOf, putOf, Story, txnOf } from './story.ts';

const { CompareTarget } = etcdserverpb;

/** Makes random requests. Odd seeds use only the transactions of Kubernetes. Every fourth seed repeats values. */
class RandomClient {
  /** All values that each key has had. */
  readonly had = new Set<string>();
  private readonly story: Story;
  private readonly seed: number;
  private readonly random: SeededRandom;
  private readonly keyCount: number;
  private readonly oldMods = new Map<string, number>();
  private count = 0;
  private lease = 1n;

  constructor(story: Story, seed: number) {
    this.story = story;
    this.seed = seed;
    this.random = new SeededRandom(seed);
    this.keyCount = 4 + this.below(60);
  }

  below(bound: number): number {
    return nextBelow(this.random, bound);
  }

  async run(requests: number): Promise<void> {
    const { story } = this;
    for (let i = 0; i < requests; i++) {
      const share = this.below(100);
      if (share < 2) await story.compact(story.revision - this.below(3) * this.below(10));
      else if (share < 5) story.grant(++this.lease);
      else if (share < 7) story.revoke(this.lease - BigInt(this.below(3)));
      else if (share < 50 || this.seed % 2 === 1) this.swap();
      else this.other();
      for (const [key, value] of Object.entries(story.values)) this.had.add(`${key}=${value}`);
    }
  }

  private anyKey = (): string => `k${this.below(this.keyCount)}`;
  private anyValue = (): string => `v${this.seed % 4 === 0 ? this.below(3) : this.count++}`;
  private anyLease = (): bigint => (this.below(6) === 0 ? this.lease : 0n);

  private swap(): void {
    const [key, share] = [this.anyKey(), this.below(100)];
    const current = this.story.modOf(key);
    const mod = share < 8 ? (this.oldMods.get(key) ?? 0) : current;
    if (mod === current) this.oldMods.set(key, current);
    this.story.swap(key, share > 85 && mod > 0 ? undefined : this.anyValue(), mod, this.anyLease());
  }

  private other(): void {
    const { story } = this;
    const [key, other, share] = [this.anyKey(), `${this.anyKey()}/`, this.below(100)];
    const put = (name: string, more = {}) => ({ requestPut: putOf(name, this.anyValue(), more) });
    if (share < 45) story.put(key, this.anyValue(), this.anyLease());
    else if (share < 55) story.delete(key);
    else if (share < 59) story.delete(key, `${key}~`);
    else if (share < 62) story.apply({ put: putOf(key, this.anyValue(), { ignoreLease: true }) });
    else if (share < 63) story.addUser(key);
    else if (share < 65) story.setNoSpace(this.below(4) === 0);
    else {
      const number = Math.max(0, story.modOf(key) + this.below(3) - 1);
      const { version = 0, createRevision = 0, value = latin1ToBytes('v0') } = story.keys.get(key) ?? {};
      const targets = [
        { target: CompareTarget.MOD, modRevision: number },
        { target: CompareTarget.VERSION, version },
        { target: CompareTarget.CREATE, createRevision },
        { target: CompareTarget.VALUE, value },
        { target: CompareTarget.LEASE, lease: this.lease },
        { target: CompareTarget.MOD, modRevision: number, rangeEnd: latin1ToBytes(`${key}~`) },
      ];
      const compare = [compareOf(key, { ...targets[this.below(6)], result: this.below(2) * this.below(4) })];
      const branch = () =>
        [[], [put(key)], [put(key), put(other)], [{ requestDeleteRange: deleteOf(key) }, put(other)]][this.below(4)] ??
        [];
      const txn = txnOf(compare, branch(), branch());
      story.apply({ txn: share < 97 ? txn : txnOf([], [{ requestTxn: txn }]) });
    }
  }
}

/**
 * Salvages a random story with random gaps, and checks each key against the true state.
 * @returns how many keys have lost their record although the log has their put, and how many of them are right again
 */
export async function checkRandomStory(seed: number): Promise<{ readonly lost: number; readonly restored: number }> {
  const story = await Story.begin();
  const client = new RandomClient(story, seed);
  if (seed % 3 === 0) story.enableAuth();
  await client.run(client.below(60));
  story.purgeLog();
  const start = story.revision;
  await client.run(10 + client.below(120));
  story.commit();
  const end = story.revision;
  const lost: Revisions[] = [];
  for (let first = 2 + client.below(end); first <= end; first += 12 + client.below(2 * end)) {
    const last = first + client.below(10);
    lost.push({ first, last: last >= end ? Infinity : last });
  }
  await client.run(client.below(2) * client.below(30));
  const { keys, values, doubts, lost: reported, state } = await story.salvage({ lost });
  const isIn = (list: readonly Revisions[], revision: number) =>
    list.some(({ first, last }) => first <= revision && revision <= last);
  const [truth, trueValues, counts] = [story.keys, story.values, { lost: 0, restored: 0 }];
  for (const key of new Set([...truth.keys(), ...keys.keys()])) {
    const [value, { modRevision = 0, lease } = {}] = [values[key], truth.get(key)];
    const text = `QUORATE_SEED=${seed}: ${key} is ${value} with the doubt ${doubts[key]}, but was ${trueValues[key]}`;
    if (value !== undefined && doubts[key] !== 'unconfirmed') assert.ok(client.had.has(`${key}=${value}`), text);
    if (modRevision > start && modRevision <= end && isIn(lost, modRevision)) {
      counts.lost++;
      counts.restored += Number(value === trueValues[key]);
    }
    if (doubts[key] !== undefined || (value === undefined && isIn(reported, modRevision))) continue;
    assert.deepEqual([value, keys.get(key)?.lease], [trueValues[key], lease], text);
    if (!state.doubts.hasInexactKeys) assert.deepEqual(keys.get(key), truth.get(key), text);
  }
  return counts;
}
