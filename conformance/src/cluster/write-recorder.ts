import type { CallResult, Connection } from '../grpc/connection.ts';
import type { Message } from '../grpc/services.ts';
import type { Change, Write } from './history.ts';

type Failure = CallResult & { ok: false };

const CALL_TIMEOUT_MS = 3000;

/** Errors that a stopped member, a leader change or a missing quorum explains. */
const EXPLAINED_FAILURES = [
  /^UNAVAILABLE /,
  /^CANCELLED /,
  /^DEADLINE_EXCEEDED /,
  // The client library returns this error when a connection breaks during a call.
  /^INTERNAL .*(RST_STREAM|goaway|GOAWAY)/,
  /^UNKNOWN raft proposal dropped$/,
  /^UNKNOWN (etcdserver: request timed out|etcdserver: server stopped|context deadline exceeded|context canceled)/,
  /^RESOURCE_EXHAUSTED etcdserver: too many requests$/,
  // The member was removed from the cluster, or is not a voter yet.
  /^FAILED_PRECONDITION etcdserver: (rpc not supported for learner|not capable)$/,
];

/** Formats a failure in one line, without variable parts. */
export function failureText(result: Failure): string {
  const details = result.details.replace(/127\.0\.0\.1:\d+/g, 'ADDRESS').replace(/(exceeded) after .*/, '$1');
  return `${result.code} ${details}`;
}

export const isExplained = (result: Failure): boolean =>
  EXPLAINED_FAILURES.some((pattern) => pattern.test(failureText(result)));

/** Records the writes of all clients of a run, with their results. */
export class WriteRecorder {
  readonly writes: Write[] = [];
  acknowledged = 0;
  /** Failures that neither a leader change nor a lost connection explains. */
  readonly unexplained: string[] = [];
  /** The longest time that a writer was without an acknowledged write. */
  longestGapMs = 0;
  /** The highest revision that any client has received. */
  latestRevision = 0;
  private readonly failures = new Map<string, number>();

  /** Sends changes to a member in one request. No two writes may put the same value to a key. */
  async send(connection: Connection, client: string, changes: readonly Change[]): Promise<CallResult> {
    const write: Write = { client, changes, above: this.latestRevision, revision: undefined };
    this.writes.push(write);
    const { method, request } = toRequest(changes);
    const result = await connection.unary(method, request, { timeoutMs: CALL_TIMEOUT_MS });
    if (result.ok) this.acknowledge(write, result.message);
    else this.fail(result);
    return result;
  }

  /** Adds writes of another source whose result is unknown. */
  addUnknown(client: string, changes: readonly Change[]): void {
    this.writes.push({ client, changes, above: 0, revision: undefined });
  }

  private acknowledge(write: Write, message: Message): void {
    const revision = Number((message.header as Message).revision);
    this.acknowledged++;
    this.latestRevision = Math.max(this.latestRevision, revision);
    // An earlier delete without a response may have removed the key; then this one changed nothing.
    if (message.deleted !== '0') write.revision = revision;
  }

  private fail(result: Failure): void {
    const text = failureText(result);
    this.failures.set(text, (this.failures.get(text) ?? 0) + 1);
    if (!isExplained(result)) this.unexplained.push(text);
  }

  describeFailures(): string {
    const byCount = [...this.failures].sort(([, left], [, right]) => right - left);
    return byCount.length === 0
      ? 'no write failed'
      : `failed: ${byCount.map(([text, n]) => `${n} ${text}`).join('; ')}`;
  }
}

function toRequest(changes: readonly Change[]): { method: string; request: Message } {
  const [first] = changes;
  if (changes.length === 1 && first !== undefined) {
    const key = Buffer.from(first.key);
    if (first.value === undefined) return { method: 'KV.DeleteRange', request: { key } };
    return { method: 'KV.Put', request: { key, value: Buffer.from(first.value) } };
  }
  const success = changes.map(({ key, value }) => ({
    request_put: { key: Buffer.from(key), value: Buffer.from(value ?? '') },
  }));
  return { method: 'KV.Txn', request: { success } };
}
