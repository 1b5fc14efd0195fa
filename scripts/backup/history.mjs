// Records what a cluster holds at each revision, from a watch of its own.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { services } from '@quorate/api';
import { bytes, callPolicies } from '@quorate/client';
import { waitUntil } from '@quorate/testing/network';

/** @typedef {import('@quorate/client').Client} Client */
/**
 * @typedef {{ valueHash: string, createRevision: number, modRevision: number, version: number, lease: bigint }} Entry
 */
/** Maps keys, as Latin-1 text, to their entries. @typedef {Map<string, Entry>} State */

const nameOf = (/** @type {Uint8Array | string} */ key) => Buffer.from(key).toString('latin1');

/** @param {Omit<Entry, 'valueHash'> & { value: Uint8Array }} keyValue @returns {Entry} */
function entryOf({ value, createRevision, modRevision, version, lease }) {
  return { valueHash: createHash('sha1').update(value).digest('hex'), createRevision, modRevision, version, lease };
}

/** Reads all keys at a revision, by default the current one. @param {Client} client */
export async function readState(client, revision = 0) {
  const { Range } = services.KV.methods;
  const request = Range.request.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), revision });
  const { header, kvs } = await client.call(Range, request, { policy: callPolicies.read });
  /** @type {State} */
  const state = new Map(kvs.map((keyValue) => [nameOf(keyValue.key), entryOf(keyValue)]));
  return { state, currentRevision: header?.revision ?? 0 };
}

/** @param {State} actual @param {State} expected @param {string} what */
export function assertSameState(actual, expected, what) {
  for (const key of new Set([...actual.keys(), ...expected.keys()]))
    assert.deepEqual({ what, key, entry: actual.get(key) }, { what, key, entry: expected.get(key) });
}

/** The revisions of a cluster until it is restored or replaced. */
export class History {
  /** @type {{ revision: number, key: string, entry: Entry | undefined }[]} */
  changes = [];
  /** The timelines that the jobs have begun for this history. @type {Set<string>} */
  timelines = new Set();
  /** The revisions that the backup must have. @type {{ first: number, last: number }[]} */
  required = [];

  /** @param {Client} client @param {State} firstState @param {number} firstRevision */
  constructor(client, firstState, firstRevision) {
    this.client = client;
    this.firstState = firstState;
    this.firstRevision = firstRevision;
    this.lastRevision = firstRevision;
    this.compactedRevision = firstRevision;
    this.watch = client.withValues(bytes).watch({ prefix: '' }, { fromRevision: firstRevision + 1 });
    // A failure ends the run as an unhandled rejection.
    void this.record();
  }

  /** @param {Client} client */
  static async begin(client) {
    const { state, currentRevision } = await readState(client);
    return new History(client, state, currentRevision);
  }

  async record() {
    for await (const { events } of this.watch.batches()) {
      for (const { revision, key, keyBytes, current } of events) {
        assert.ok([0, 1].includes(revision - this.lastRevision), `the watch jumps to revision ${revision}`);
        this.changes.push({ revision, key: nameOf(keyBytes ?? key), entry: current && entryOf(current) });
        this.lastRevision = revision;
      }
    }
  }

  /** @param {number} revision */
  stateAt(revision) {
    const range = `${this.firstRevision} to ${this.lastRevision}`;
    assert.ok(revision >= this.firstRevision && revision <= this.lastRevision, `${revision} is not in ${range}`);
    const state = new Map(this.firstState);
    for (const change of this.changes) {
      if (change.revision > revision) break;
      if (change.entry === undefined) state.delete(change.key);
      else state.set(change.key, change.entry);
    }
    return state;
  }

  /** Waits until the record has the current revision, compares it with a read, and returns that revision. */
  async catchUp() {
    const { state, currentRevision } = await readState(this.client);
    await waitUntil(`the event of revision ${currentRevision}`, 60_000, () => this.lastRevision >= currentRevision);
    assertSameState(state, this.stateAt(currentRevision), `the record of revision ${currentRevision}`);
    return currentRevision;
  }

  /** Compares the record of a revision with a read, and compacts the cluster to it. @param {number} revision */
  async compact(revision) {
    if (revision <= this.compactedRevision) return;
    const { state } = await readState(this.client, revision);
    assertSameState(state, this.stateAt(revision), `the record of revision ${revision}`);
    await this.client.compact(revision, { physical: true });
    this.compactedRevision = revision;
  }
}
