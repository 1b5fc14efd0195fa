import type { Connection } from '../grpc/connection.ts';
import { ALL_KEYS } from '../grpc/requests.ts';
import type { Message } from '../grpc/services.ts';

export interface Change {
  readonly key: string;
  /** undefined for a delete. */
  readonly value: string | undefined;
}

/** A change of one key in one revision. */
export interface KeyEvent extends Change {
  readonly revision: number;
}

/** A write with what its client knows. */
export interface Write {
  readonly client: string;
  readonly changes: readonly Change[];
  /**
   * The highest revision that any client had received when the write was sent. An acknowledged write must get a higher
   * one.
   */
  readonly above: number;
  /** The revision of the response; undefined when the result is unknown. */
  revision: number | undefined;
}

const READ_TIMEOUT_MS = 60_000;
const PROBLEMS_MAX = 12;

export function toKeyEvent(event: Message): KeyEvent {
  const kv = event.kv as Message;
  return {
    revision: Number(kv.mod_revision),
    key: (kv.key as Buffer).toString(),
    value: Number(event.type) === 1 ? undefined : (kv.value as Buffer).toString(),
  };
}

export function describeEvent(event: KeyEvent): string {
  return `${event.revision} ${describeChange(event)}`;
}

/** Returns all changes, from a watch that starts at the first revision. The store must not be compacted. */
export async function readHistory(connection: Connection): Promise<KeyEvent[]> {
  const now = await connection.unary('KV.Range', { key: Buffer.from('any') });
  if (!now.ok) throw new Error(`range: ${now.code} ${now.details}`);
  const target = Number((now.message.header as Message).revision);
  const events: KeyEvent[] = [];
  if (target === 1) return events;
  const call = connection.duplex('Watch.Watch');
  call.send({ create_request: { ...ALL_KEYS, start_revision: 1 } });
  let read = 0;
  const complete = await call.until(() => {
    for (; read < call.received.length; read++) {
      const message = call.received[read] as Message;
      for (const event of message.events as Message[]) events.push(toKeyEvent(event));
    }
    return (events.at(-1)?.revision ?? 0) >= target;
  }, READ_TIMEOUT_MS);
  call.cancel();
  if (!complete) {
    throw new Error(
      `the history ends at revision ${events.at(-1)?.revision}, not ${target}: ${call.end?.details ?? ''}`,
    );
  }
  return events;
}

/** Returns the violations of a history. All written values must differ. */
export function checkHistory(history: readonly KeyEvent[], writes: readonly Write[]): string[] {
  const problems: string[] = [];
  const addProblem = (text: string): void => {
    if (problems.length < PROBLEMS_MAX) problems.push(text);
    else if (problems.length === PROBLEMS_MAX) problems.push('and more');
  };
  const byRevision = new Map<number, KeyEvent[]>();
  for (const event of history) {
    const together = byRevision.get(event.revision);
    if (together === undefined) byRevision.set(event.revision, [event]);
    else together.push(event);
  }
  const owners = new Map<number, Write>();
  for (const write of writes) {
    if (write.revision === undefined) continue;
    const other = owners.get(write.revision);
    if (other !== undefined)
      addProblem(`revision ${write.revision} was assigned to ${other.client} and to ${write.client}`);
    owners.set(write.revision, write);
    if (write.revision <= write.above) {
      addProblem(`${write.client} was acknowledged at ${write.revision}, sent after a response at ${write.above}`);
    }
    const found = describeChanges(byRevision.get(write.revision) ?? []);
    const expected = describeChanges(write.changes);
    if (found !== expected) addProblem(`acknowledged at ${write.revision}: ${expected}; the history has: ${found}`);
  }
  checkOrigins(history, writes, addProblem);
  return problems;
}

/** Checks that clients sent every change, and that it happened once and completely. */
function checkOrigins(
  history: readonly KeyEvent[],
  writes: readonly Write[],
  addProblem: (text: string) => void,
): void {
  const sent = new Set<string>();
  for (const write of writes) {
    for (const change of write.changes) sent.add(describeChange(change));
  }
  const written = new Map<string, number>();
  for (const event of history) {
    const text = describeChange(event);
    if (!sent.has(text)) addProblem(`${text} at ${event.revision} was not sent by any client`);
    // Deletes of one key are indistinguishable.
    if (event.value === undefined) continue;
    const before = written.get(text);
    if (before !== undefined) addProblem(`${text} was written at ${before} and again at ${event.revision}`);
    written.set(text, event.revision);
  }
  for (const write of writes) {
    const puts = write.changes.filter(({ value }) => value !== undefined);
    const revisions = new Set(puts.map((change) => written.get(describeChange(change))));
    if (revisions.size > 1) addProblem(`incomplete: ${describeChanges(write.changes)}`);
  }
}

function describeChange({ key, value }: Change): string {
  return value === undefined ? `${key} deleted` : `${key}=${value}`;
}

function describeChanges(changes: readonly Change[]): string {
  return changes.length === 0 ? 'nothing' : changes.map(describeChange).sort().join(', ');
}

/** Returns the first difference of two histories; empty when they are equal. */
export function compareHistories(expected: readonly KeyEvent[], found: readonly KeyEvent[]): string[] {
  const length = Math.max(expected.length, found.length);
  for (let at = 0; at < length; at++) {
    const [left, right] = [expected[at], found[at]];
    const texts = [left, right].map((event) => (event === undefined ? 'nothing' : describeEvent(event)));
    if (texts[0] !== texts[1]) return [`event ${at}: ${texts[1]}, not ${texts[0]}`];
  }
  return [];
}
