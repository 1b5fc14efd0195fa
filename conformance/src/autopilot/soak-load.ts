import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { type Client, connect } from '@quorate/client';
import { sleep } from '@quorate/harness';
import { errorText } from '../support/text.ts';
import type { Machine } from './machine.ts';

/** A cluster that acknowledges no put for this time has stopped. */
const silenceMsMax = 30_000;

/** Writes large values that overwrite each other, and small values that must all survive. */
export class SoakLoad {
  readonly client: Client;
  writtenBytes = 0;
  isOver = false;
  private readonly value: string;
  private readonly writers: readonly number[];
  private readonly liveKeys: number;
  private readonly acknowledged: string[] = [];
  private putsMs: number[] = [];
  /** The number of failed puts for each message. */
  private readonly failures = new Map<string, number>();
  private lastSuccessMs = performance.now();

  constructor(machines: readonly Machine[], liveBytes: number, { valueBytes = 100_000, writers = 8 } = {}) {
    this.value = 'x'.repeat(valueBytes);
    this.writers = Array.from({ length: writers }, (_, writer) => writer);
    this.client = connect(machines.map(({ endpoint }) => `http://${endpoint}`));
    this.liveKeys = Math.ceil(liveBytes / valueBytes);
  }

  /** Writes each live key once. */
  async fill(): Promise<void> {
    let next = 0;
    const write = async () => {
      while (next < this.liveKeys) await this.put(`/large/${next++}`, this.value);
    };
    await Promise.all(this.writers.map(write));
    this.putsMs = [];
  }

  /** Writes until {@link isOver}. It rejects when the cluster has no space or has stopped. */
  async run(bytesPerMs: number): Promise<void> {
    const { value, writers } = this;
    const stepMs = value.length / bytesPerMs;
    const overwrite = async (writer: number) => {
      for (let dueMs = performance.now() + writer * stepMs; !this.isOver; dueMs += writers.length * stepMs) {
        await sleep(Math.max(0, dueMs - performance.now()));
        if (await this.put(`/large/${randomInt(this.liveKeys)}`, value)) this.writtenBytes += value.length;
      }
    };
    const writeUniqueKeys = async () => {
      for (let i = 0; !this.isOver; i++, await sleep(100))
        if (await this.put(`/unique/${i}`, 'acknowledged')) this.acknowledged.push(`/unique/${i}`);
    };
    await Promise.all([writeUniqueKeys(), ...writers.map(overwrite)]);
  }

  private async put(key: string, text: string): Promise<boolean> {
    const startMs = performance.now();
    try {
      await this.client.put(key, text);
    } catch (error) {
      if (`${error}`.includes('space exceeded') || performance.now() - this.lastSuccessMs > silenceMsMax) throw error;
      const reason = errorText(error);
      this.failures.set(reason, (this.failures.get(reason) ?? 0) + 1);
      return false;
    }
    this.lastSuccessMs = performance.now();
    this.putsMs.push(this.lastSuccessMs - startMs);
    return true;
  }

  /** Fails unless the member has every acknowledged key. */
  async verify({ name, endpoint }: Machine): Promise<void> {
    const reader = connect(`http://${endpoint}`);
    const lost = new Set(this.acknowledged);
    for await (const { key } of reader.range({ prefix: '/unique/' })) lost.delete(key);
    const liveKeys = await reader.count({ prefix: '/large/' });
    await reader.close();
    assert.ok(lost.size === 0, `${name} has lost the writes ${[...lost]}`);
    assert.equal(liveKeys, this.liveKeys, `${name} has lost large values`);
  }

  describe(): string {
    const sorted = Float64Array.from(this.putsMs).sort();
    const at = (share: number) => `${Math.round(sorted[Math.floor(share * (sorted.length - 1))] ?? 0)} ms`;
    const puts = `${sorted.length} puts: median ${at(0.5)}, p99 ${at(0.99)}, slowest ${at(1)}`;
    const failures = [...this.failures].map(([reason, count]) => `; ${count} more failed with "${reason}"`).join('');
    return `all ${this.acknowledged.length} checked writes are on every member; ${puts}${failures}`;
  }
}
