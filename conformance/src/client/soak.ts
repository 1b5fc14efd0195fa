import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { SeededRandom } from '@quorate/base';
import { type Client, EtcdError, type KeyEvent, type Lock, op, type Watch } from '@quorate/client';
import { waitUntil } from '@quorate/testing/network';
import type { Report } from '../support/report.ts';
import type { ProcessCluster } from './process-cluster.ts';
import { WriteLog } from './write-log.ts';

export interface SoakOptions {
  readonly minutes: number;
  readonly seed: number;
  readonly report: Report;
  /**
   * Whether a leader that the other members have replaced may still renew leases, as in etcd. A client can then believe
   * that it has a lock that has gone to another one, and only the fencing token protects the resource.
   */
  readonly hasStaleRenewals: boolean;
}

const clientCount = 8;
const lockCount = 3;
const ttlSeconds = 3;
const prefix = 'soak/';
const catchUpMs = 120_000;

/** A digest of events, so that long histories can be compared. */
class EventDigest {
  count = 0;
  /** The state after each event of the last revisions is not kept, only the total. */
  hash = 0;
  lastRevision = 0;

  add({ key, revision, type, current }: KeyEvent): void {
    assert.ok(revision >= this.lastRevision, `event of revision ${revision} after ${this.lastRevision}`);
    this.lastRevision = revision;
    this.count++;
    const text = `${revision} ${type} ${key} ${current?.value ?? ''}`;
    for (let i = 0; i < text.length; i++) this.hash = (Math.imul(this.hash, 31) + text.charCodeAt(i)) | 0;
  }
}

/** Eight clients that write, lock, elect and watch, while members are killed, suspended and cut off. */
class Soak {
  private readonly cluster: ProcessCluster;
  private readonly random: SeededRandom;
  private readonly hasStaleRenewals: boolean;
  private readonly clients: readonly Client[];
  private readonly writes = new WriteLog();
  private readonly digests: EventDigest[] = [];
  private readonly watches: Watch<KeyEvent>[] = [];
  /**
   * The locks that their holders have not released, by name. All holders are in this process, so their beliefs can be
   * compared.
   */
  private readonly holders = new Map<string, Set<Lock>>();
  private readonly counts = {
    locks: 0,
    leaderships: 0,
    fencedWrites: 0,
    rejectedWrites: 0,
    lost: 0,
    overlaps: 0,
    faults: 0,
  };
  private readonly problems: string[] = [];
  private isStopped = false;

  constructor(cluster: ProcessCluster, { seed, hasStaleRenewals }: SoakOptions) {
    this.cluster = cluster;
    this.hasStaleRenewals = hasStaleRenewals;
    this.random = new SeededRandom(seed);
    this.clients = Array.from({ length: clientCount }, () => cluster.connect());
  }

  async run(minutes: number): Promise<string> {
    const [first] = this.clients as [Client];
    const { revision } = await first.put(`${prefix}begin`, 'begin');
    const following = this.clients.map((client) => this.follow(client, revision + 1));
    const working = this.clients.flatMap((client, i) => [
      this.write(client, i),
      this.lock(client, i),
      this.elect(client, i),
    ]);
    const endMs = performance.now() + minutes * 60_000;
    while (performance.now() < endMs) await this.fail();
    this.isStopped = true;
    await Promise.all(working);
    const end = await first.put(`${prefix}end`, 'end');
    await waitUntil('all watches to reach the end', catchUpMs, () =>
      this.digests.every(({ lastRevision }) => lastRevision === end.revision),
    );
    for (const watch of this.watches) await watch.close();
    await Promise.all(following);
    await this.compareWithHistory(first, revision + 1, end.revision);
    assert.deepEqual(this.problems, []);
    return this.describe();
  }

  private describe(): string {
    const { locks, leaderships, fencedWrites, rejectedWrites, lost, overlaps, faults } = this.counts;
    const { confirmed, unknown, rejected, longestGapMs } = this.writes;
    return [
      `${faults} faults, ${confirmed.size} writes confirmed, ${unknown.size} with unknown outcome, ${rejected.size} failed`,
      `longest time without a confirmed write: ${(longestGapMs / 1000).toFixed(1)} s`,
      `${locks} locks, ${leaderships} leaderships, ${lost} of them lost, ${overlaps} times with two believed holders`,
      `${fencedWrites} fenced writes, ${rejectedWrites} rejected`,
      `${this.digests[0]?.count} events in each of ${this.digests.length} watches`,
    ].join('; ');
  }

  private async follow(client: Client, fromRevision: number): Promise<void> {
    const digest = new EventDigest();
    const watch = client.watch({ prefix }, { fromRevision });
    this.digests.push(digest);
    this.watches.push(watch);
    await watch.forEach((event) => void digest.add(event));
  }

  private async write(client: Client, number: number): Promise<void> {
    const key = `${prefix}write/${number}`;
    let revision: number | undefined = 0;
    for (let i = 0; !this.isStopped; i++) {
      const isConditional = i % 2 === 0;
      revision = await this.writes.put(client, key, `${number}=${i}`, isConditional ? revision : undefined);
      revision ??= await this.tolerate(async () => (await client.get(key))?.modRevision ?? 0);
      await sleep(10);
    }
  }

  private async lock(client: Client, number: number): Promise<void> {
    while (!this.isStopped) {
      const name = `lock-${this.random.nextUint32() % lockCount}`;
      await this.tolerate(async () => {
        const lock = await client.lock(name, { ttlSeconds });
        this.counts.locks++;
        await this.use(client, name, lock, number);
      });
      await sleep(20);
    }
  }

  private async elect(client: Client, number: number): Promise<void> {
    while (!this.isStopped) {
      await this.tolerate(async () => {
        const leadership = await client.election('boss').campaign(`client ${number}`, { ttlSeconds });
        this.counts.leaderships++;
        await leadership.proclaim(`client ${number} at work`);
        await this.use(client, 'boss', leadership, number);
      });
      await sleep(50);
    }
  }

  /** Holds a lock for a while, and writes with it. */
  private async use(client: Client, name: string, lock: Lock, number: number): Promise<void> {
    const holders = this.holders.get(name) ?? new Set();
    this.holders.set(name, holders);
    holders.add(lock);
    try {
      for (let i = this.random.nextUint32() % 4; i >= 0; i--) {
        const held = [...holders].filter(({ isHeld }) => isHeld);
        if (held.length > 1) this.addOverlap(`${held.length} clients believe that they have ${name}`);
        const value = `${lock.token} client ${number}`;
        const put = client
          .transaction()
          .if(lock.condition)
          .do(op.put(`${prefix}resource/${name}`, value));
        const { succeeded } = await put.commit();
        if (succeeded) this.counts.fencedWrites++;
        else this.counts.rejectedWrites++;
        await sleep(this.random.nextUint32() % 100);
      }
    } finally {
      if (lock.signal.aborted) this.counts.lost++;
      holders.delete(lock);
      await lock.release();
    }
  }

  private addOverlap(text: string): void {
    this.counts.overlaps++;
    if (!this.hasStaleRenewals) this.problems.push(text);
  }

  /** Errors of the client are expected here; anything else is a mistake of this program or the client. */
  private async tolerate<Result>(task: () => Promise<Result>): Promise<Result | undefined> {
    try {
      return await task();
    } catch (error) {
      if (!(error instanceof EtcdError)) this.problems.push(String((error as Error).stack ?? error));
      return undefined;
    }
  }

  private async fail(): Promise<void> {
    const { members } = this.cluster;
    const pauseMs = 500 + (this.random.nextUint32() % 6_000);
    const isLeader = this.random.nextUint32() % 2 === 0;
    const member = isLeader ? await this.cluster.leader() : members[this.random.nextUint32() % members.length];
    if (member === undefined) return;
    this.counts.faults++;
    switch (this.random.nextUint32() % 4) {
      case 0:
        await member.kill();
        await sleep(pauseMs);
        await member.start();
        break;
      case 1:
        member.suspend();
        await sleep(pauseMs);
        member.resume();
        break;
      case 2:
        member.cutOff();
        await sleep(pauseMs);
        this.cluster.reconnect();
        break;
      default:
        member.resetClients();
    }
    await sleep(1_000 + (this.random.nextUint32() % 4_000));
  }

  /** Reads all events again, and checks what the clients have seen and reported. */
  private async compareWithHistory(client: Client, fromRevision: number, endRevision: number): Promise<void> {
    const history = new EventDigest();
    const writes = new Map<string, number>();
    const tokens = new Map<string, number>();
    for await (const event of client.watch({ prefix }, { fromRevision })) {
      history.add(event);
      const value = event.current?.value ?? '';
      if (event.key.startsWith(`${prefix}write/`)) writes.set(value, (writes.get(value) ?? 0) + 1);
      if (event.key.startsWith(`${prefix}resource/`)) {
        const token = Number.parseInt(value, 10);
        const last = tokens.get(event.key) ?? 0;
        if (token < last) this.problems.push(`${event.key}: token ${token} was accepted after ${last}`);
        tokens.set(event.key, token);
      }
      if (event.revision === endRevision) break;
    }
    this.writes.check(writes);
    for (const digest of this.digests)
      assert.deepEqual(digest, history, 'a watch has seen all events once and in order');
  }
}

/** @throws Error if an event was lost, a write was repeated, or two clients had a lock at the same time */
export async function runSoak(cluster: ProcessCluster, options: SoakOptions): Promise<void> {
  options.report.note(await new Soak(cluster, options).run(options.minutes));
}
