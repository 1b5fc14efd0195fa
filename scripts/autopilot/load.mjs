// The writes of a long run: large values that overwrite each other, and small ones that must all survive.
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { connect } from '@quorate/client';

const value = 'x'.repeat(100_000);
const writers = 8;
/** A cluster that acknowledges no put for this time has stopped. */
const silenceMsMax = 30_000;

export class Load {
  writtenBytes = 0;
  failedPuts = 0;
  /** @type {number[]} */
  putsMs = [];
  /** @type {string[]} */
  acknowledged = [];
  isOver = false;
  lastSuccessMs = performance.now();

  /** @param {string[]} urls @param {number} liveBytes */
  constructor(urls, liveBytes) {
    this.client = connect(urls);
    this.liveKeys = Math.ceil(liveBytes / value.length);
  }

  /** Writes each live key once. */
  async fill() {
    let next = 0;
    const write = async () => {
      while (next < this.liveKeys) await this.put(`/large/${next++}`, value);
    };
    await Promise.all(Array.from({ length: writers }, write));
    this.putsMs = [];
  }

  /**
   * Writes until {@link isOver}. It rejects when the cluster has no space or has stopped.
   * @param {number} bytesPerMs
   */
  async run(bytesPerMs) {
    const pauseMs = (writers * value.length) / bytesPerMs;
    const startMs = performance.now();
    const overwrite = async (/** @type {number} */ writer) => {
      for (let dueMs = startMs + (writer * pauseMs) / writers; !this.isOver; dueMs += pauseMs) {
        await setTimeout(Math.max(0, dueMs - performance.now()));
        if (await this.put(`/large/${Math.floor(Math.random() * this.liveKeys)}`, value))
          this.writtenBytes += value.length;
      }
    };
    await Promise.all([this.writeUniqueKeys(), ...Array.from({ length: writers }, (_, writer) => overwrite(writer))]);
  }

  async writeUniqueKeys() {
    for (let i = 0; !this.isOver; i++) {
      if (await this.put(`/unique/${i}`, 'acknowledged')) this.acknowledged.push(`/unique/${i}`);
      await setTimeout(100);
    }
  }

  /** @param {string} key @param {string} text */
  async put(key, text) {
    const startMs = performance.now();
    try {
      await this.client.put(key, text);
    } catch (error) {
      if (String(error).includes('space exceeded') || performance.now() - this.lastSuccessMs > silenceMsMax)
        throw error;
      this.failedPuts++;
      return false;
    }
    this.lastSuccessMs = performance.now();
    this.putsMs.push(this.lastSuccessMs - startMs);
    return true;
  }

  /** Fails unless the member has every acknowledged key. @param {string} url */
  async verify(url) {
    const reader = connect(url);
    const keys = new Set();
    for await (const { key } of reader.range({ prefix: '/unique/' })) keys.add(key);
    const liveKeys = await reader.count({ prefix: '/large/' });
    await reader.close();
    const lost = this.acknowledged.filter((key) => !keys.has(key));
    assert.deepEqual(lost, [], `${url} has lost writes`);
    assert.equal(liveKeys, this.liveKeys, `${url} has lost large values`);
  }

  describePuts() {
    const sorted = Float64Array.from(this.putsMs).sort();
    const at = (/** @type {number} */ share) =>
      `${Math.round(sorted[Math.floor(share * (sorted.length - 1))] ?? 0)} ms`;
    return `${sorted.length} puts: median ${at(0.5)}, p99 ${at(0.99)}, slowest ${at(1)}; ${this.failedPuts} more failed`;
  }
}
