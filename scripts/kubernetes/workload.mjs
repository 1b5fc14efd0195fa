// Creates ConfigMaps through kube-apiserver without a break, and follows them with one watch that is never opened
// again.
import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { waitUntil } from '@quorate/testing/network';
import { apiUrl } from './api-server.mjs';

const collection = `${apiUrl}/api/v1/namespaces/default/configmaps`;

export class Workload {
  /** The revision of each object whose creation has succeeded. @type {Map<string, string>} */
  acknowledged = new Map();
  /** The revision of each object that the watch has reported. @type {Map<string, string>} */
  watched = new Map();
  failures = 0;
  longestPauseMs = 0;
  isStopped = false;
  creating = Promise.resolve();

  /** @param {import('./https-client.mjs').HttpsClient} client */
  constructor(client) {
    this.client = client;
  }

  async start() {
    const { metadata } = await this.client.call(collection);
    const events = await this.client.open(`${collection}?watch=true&resourceVersion=${metadata.resourceVersion}`, {});
    // A failure of the watch is an unhandled rejection, which ends the scenario at once.
    void this.follow(events).catch((error) => assert.ok(this.isStopped, error));
    this.creating = this.create();
  }

  /** @param {import('node:stream').Readable} events */
  async follow(events) {
    let revision = 0;
    for await (const line of createInterface({ input: events })) {
      const { type, object } = JSON.parse(line);
      assert.equal(type, 'ADDED', `the watch has reported ${line}`);
      assert.ok(Number(object.metadata.resourceVersion) > revision, `the watch has gone back to ${line}`);
      revision = Number(object.metadata.resourceVersion);
      this.watched.set(object.metadata.name, object.metadata.resourceVersion);
    }
    throw new Error('the watch has ended');
  }

  async create() {
    for (let i = 0, lastMs = performance.now(); !this.isStopped; i++, await setTimeout(100)) {
      const object = { metadata: { name: `object-${i}` }, data: { text: 'x'.repeat(1000) } };
      try {
        const { metadata } = await this.client.call(collection, object);
        this.acknowledged.set(metadata.name, metadata.resourceVersion);
        this.longestPauseMs = Math.max(this.longestPauseMs, performance.now() - lastMs);
        lastMs = performance.now();
      } catch {
        this.failures++;
      }
    }
  }

  /** @param {Map<string, string>} revisions @returns the acknowledged objects that are missing there */
  missingIn(revisions) {
    return [...this.acknowledged].filter(([name, revision]) => revisions.get(name) !== revision);
  }

  /** Waits until more objects are created, and the watch has reported all. */
  async whenProgressed() {
    const wanted = this.acknowledged.size + 10;
    await waitUntil('new objects', 60_000, () => this.acknowledged.size >= wanted, 100);
    await waitUntil('the watch to report all objects', 60_000, () => this.missingIn(this.watched).length === 0, 30);
  }

  async stop() {
    this.isStopped = true;
    await this.creating;
    await waitUntil('the watch to report all objects', 60_000, () => this.missingIn(this.watched).length === 0, 30);
  }
}
