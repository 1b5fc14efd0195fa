import assert from 'node:assert/strict';
import { TIMEOUT_MS } from '../autopilot/machine.ts';
import type { Connection } from '../grpc/connection.ts';
import type { Message } from '../grpc/services.ts';

export const key = Buffer.from('key');
export const compacted = 'etcdserver: mvcc: required revision has been compacted';
export const rangeAt = (revision: number): Message => ({ key, revision: String(revision) });

export const valueIn = (range: unknown): string => String((range as { kvs: Message[] }).kvs[0]?.value ?? 'none');

/** Returns the value of `key` at a revision, or the text of the error. */
export async function readAt(connection: Connection, revision: number): Promise<string> {
  const result = await connection.unary('KV.Range', rangeAt(revision));
  return result.ok ? valueIn(result.message) : result.details;
}

/** Describes a watch of `key` until it has an event at `lastRevision` or later, or until the server cancels it. */
export async function watchFrom(connection: Connection, revision: number, lastRevision: number): Promise<string[]> {
  const call = connection.duplex('Watch.Watch');
  call.send({ create_request: { key, start_revision: String(revision) } });
  const revisions = () =>
    call.received.flatMap(({ events }) => (events as { kv: Message }[]).map(({ kv }) => Number(kv.mod_revision)));
  const cancellation = () => call.received.find(({ canceled }) => canceled === true);
  const isDone = () => cancellation() !== undefined || (revisions().at(-1) ?? 0) >= lastRevision;
  assert.ok(await call.until(isDone, TIMEOUT_MS), `the watch from ${revision} has only ${revisions()}`);
  call.cancel();
  const end = cancellation();
  return [...revisions().map(String), ...(end === undefined ? [] : [`compacted at ${end.compact_revision}`])];
}
