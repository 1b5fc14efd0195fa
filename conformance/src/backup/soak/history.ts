import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { services } from '@quorate/api';
import { bytes, type Client, callPolicies } from '@quorate/client';
import { waitUntil } from '@quorate/harness';
import { TIMEOUT_MS } from '../../autopilot/machine.ts';
import type { UserHistory } from './users.ts';

type Metadata = Readonly<{ createRevision: number; modRevision: number; version: number; lease: bigint }>;
type Entry = Metadata & { readonly valueHash: string };
/** Maps keys, as Latin-1 text, to their entries. */
export type State = Map<string, Entry>;

const nameOf = (key: Uint8Array | string) => Buffer.from(key).toString('latin1');

function entryOf({ value, createRevision, modRevision, version, lease }: Metadata & { value: Uint8Array }): Entry {
  return { valueHash: createHash('sha1').update(value).digest('hex'), createRevision, modRevision, version, lease };
}

/** Reads all keys at a revision, by default the current revision. */
export async function readState(client: Client, revision = 0): Promise<{ state: State; currentRevision: number }> {
  const { Range } = services.KV.methods;
  const request = Range.request.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), revision });
  const { header, kvs } = await client.call(Range, request, { policy: callPolicies.read });
  return { state: new Map(kvs.map((kv) => [nameOf(kv.key), entryOf(kv)])), currentRevision: header?.revision ?? 0 };
}

export function assertSameState(actual: State, expected: State, what: string): void {
  for (const key of new Set([...actual.keys(), ...expected.keys()]))
    assert.deepEqual({ what, key, entry: actual.get(key) }, { what, key, entry: expected.get(key) });
}

/** Records what a cluster holds at each revision, until the cluster is restored or replaced. */
export class History {
  readonly client: Client;
  readonly users: UserHistory;
  /** The timelines that the jobs have begun for this history. */
  readonly timelines = new Set<string>();
  /** The revisions that the backup must have. */
  readonly required: { first: number; last: number }[] = [];
  readonly firstRevision: number;
  lastRevision: number;
  private compactedRevision: number;
  private readonly changes: { revision: number; key: string; entry: Entry | undefined }[];

  constructor(
    client: Client,
    { state, currentRevision }: { state: State; currentRevision: number },
    users: UserHistory,
  ) {
    this.client = client;
    this.users = users;
    this.changes = [...state].map(([key, entry]) => ({ revision: currentRevision, key, entry }));
    this.firstRevision = this.lastRevision = this.compactedRevision = currentRevision;
  }

  /** Watches all keys until the client closes. */
  async record(): Promise<void> {
    const watch = this.client.withValues(bytes).watch({ prefix: '' }, { fromRevision: this.firstRevision + 1 });
    for await (const { events } of watch.batches()) {
      for (const { revision, key, keyBytes, current } of events) {
        assert.ok([0, 1].includes(revision - this.lastRevision), `the watch jumps to revision ${revision}`);
        this.changes.push({ revision, key: nameOf(keyBytes ?? key), entry: current && entryOf(current) });
        this.lastRevision = revision;
      }
    }
  }

  stateAt(revision: number): State {
    const range = `${this.firstRevision} to ${this.lastRevision}`;
    assert.ok(revision >= this.firstRevision && revision <= this.lastRevision, `${revision} is not in ${range}`);
    const state: State = new Map();
    for (const { key, entry } of this.changes.filter((change) => change.revision <= revision)) {
      if (entry === undefined) state.delete(key);
      else state.set(key, entry);
    }
    return state;
  }

  /** Compares the record of a revision with a read, and returns the revision. The default is the current revision. */
  async verify(wanted = 0): Promise<number> {
    const { state, currentRevision } = await readState(this.client, wanted);
    const revision = wanted || currentRevision;
    await waitUntil(`the event of revision ${revision}`, TIMEOUT_MS, () => this.lastRevision >= revision);
    assertSameState(state, this.stateAt(revision), `the record of revision ${revision}`);
    return revision;
  }

  async compact(revision: number): Promise<void> {
    if (revision <= this.compactedRevision) return;
    await this.client.compact(await this.verify(revision), { physical: true });
    this.compactedRevision = revision;
  }
}
