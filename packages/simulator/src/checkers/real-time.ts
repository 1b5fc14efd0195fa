import { errors } from '@quorate/api';
import type { History, KeyValueRequest, Operation, Violation } from '../history/history.ts';
import { contentOf, hasChanged, inOrderOfInvocation, isRead, isSerializable, nameOf } from './operations.ts';
import type { Replay } from './replay.ts';
import { type KnownValue, knownRevisions, RunningMaximum, revisionOf } from './running-maximum.ts';

const checker = 'real-time';

/**
 * Checks the order of operations that do not overlap. A change gets a larger revision than any that a client knew
 * before it began, a linearizable read returns at least that revision, and no compacted revision can be read. Also, the
 * revisions that one client receives from one member never fall.
 */
export function checkRealTime(history: History, replay: Replay): Violation[] {
  const revisions = new RunningMaximum(knownRevisions(history));
  const compactions = new RunningMaximum(knownCompactions(history.operations));
  const contents = new RequestContents(history.operations, replay);
  const ofClients = new Map<number, KnownValue>();
  const ofMembers = new Map<string, KnownValue>();
  const violations: Violation[] = [];
  const add = (operation: Operation, problem: string | undefined) => {
    if (problem !== undefined) violations.push({ checker, text: `${nameOf(operation)} ${problem}` });
  };
  for (const operation of inOrderOfInvocation(history.operations)) {
    const { client, member, invokedMs, returnedMs } = operation;
    revisions.advance(invokedMs);
    compactions.advance(invokedMs);
    // A client sends its requests one after the other, even within one millisecond. An administrator sends several at a
    // time.
    const isBefore = ({ atMs }: KnownValue) => atMs <= invokedMs;
    const own = ofClients.get(client);
    const largest = own !== undefined && isBefore(own) && own.value > revisions.largest.value ? own : revisions.largest;
    const problem = checkRevision(operation, largest, contents);
    add(operation, problem ?? checkCompaction(operation, compactions.largest, replay));
    const revision = revisionOf(operation);
    if (revision === undefined) continue;
    const known: KnownValue = { atMs: returnedMs, value: revision, from: nameOf(operation) };
    if (own === undefined || own.value < revision) ofClients.set(client, known);
    const place = `${client} ${member}`;
    const before = ofMembers.get(place);
    if (problem === undefined && before !== undefined && isBefore(before) && before.value > revision) {
      add(
        operation,
        `returned revision ${revision}, but ${member} had returned ${before.value} to this client (${before.from})`,
      );
    }
    if (before === undefined || before.value < revision) ofMembers.set(place, known);
  }
  return violations;
}

function knownCompactions(operations: readonly Operation[]): KnownValue[] {
  const known: KnownValue[] = [];
  for (const operation of operations) {
    const { request, outcome, returnedMs } = operation;
    if (request.method !== 'compact' || outcome.kind !== 'ok') continue;
    known.push({ atMs: returnedMs, value: request.message.revision, from: nameOf(operation) });
  }
  return known;
}

/** Returns the revisions that a request names, in either branch of a transaction. */
function requestedRevisions(request: KeyValueRequest): number[] {
  if (request.method === 'range' || request.method === 'compact') return [request.message.revision];
  if (request.method !== 'txn') return [];
  return [...request.message.success, ...request.message.failure].flatMap(({ requestRange, requestTxn }) =>
    requestTxn === undefined
      ? (requestRange?.revision ?? [])
      : requestedRevisions({ method: 'txn', message: requestTxn }),
  );
}

function checkRevision(operation: Operation, largest: KnownValue, contents: RequestContents): string | undefined {
  const { request, outcome } = operation;
  if (outcome.kind === 'rejected') {
    const wanted = Math.max(0, ...requestedRevisions(request));
    const isFutureRevision = outcome.text === errors.ErrGRPCFutureRev.message && !isSerializable(request);
    if (!isFutureRevision || wanted > largest.value) return undefined;
    return `failed with a future revision, but ${largest.value} was known before it began (${largest.from})`;
  }
  const change = changeOf(operation, contents);
  if (change !== undefined) {
    if (change > largest.value) return undefined;
    return `was applied at revision ${change}, but ${largest.value} was known before it began (${largest.from})`;
  }
  const revision = revisionOf(operation);
  if (revision === undefined || isSerializable(request) || revision >= largest.value) return undefined;
  return `is stale: it returned revision ${revision}, but ${largest.value} was known before it began (${largest.from})`;
}

/**
 * Returns the revision that an operation created. For an unknown outcome it is known only when exactly one log entry
 * can belong to the operation.
 */
function changeOf(operation: Operation, contents: RequestContents): number | undefined {
  const { request, outcome } = operation;
  if (isRead(request)) return undefined;
  if (outcome.kind === 'unknown') return contents.onlyRevisionOf(operation);
  if (outcome.kind === 'rejected') return undefined;
  return hasChanged(outcome.response) ? outcome.response.message.header?.revision : undefined;
}

/** Finds the requests that were sent once and are in the log once. */
class RequestContents {
  private readonly replay: Replay;
  private readonly ofUnknown = new Map<Operation, string>();
  private readonly counts = new Map<string, number>();

  constructor(operations: readonly Operation[], replay: Replay) {
    this.replay = replay;
    for (const operation of operations) {
      const { request, outcome } = operation;
      if (isRead(request)) continue;
      const content = contentOf(request);
      this.counts.set(content, (this.counts.get(content) ?? 0) + 1);
      if (outcome.kind === 'unknown') this.ofUnknown.set(operation, content);
    }
  }

  onlyRevisionOf(operation: Operation): number | undefined {
    const content = this.ofUnknown.get(operation);
    if (content === undefined || this.counts.get(content) !== 1) return undefined;
    const [entry, ...others] = this.replay.withContent(content);
    return others.length === 0 && entry?.isChange ? entry.applied.state.revision : undefined;
  }
}

function checkCompaction({ request, outcome }: Operation, largest: KnownValue, replay: Replay): string | undefined {
  if (outcome.kind === 'rejected' && outcome.text === errors.ErrGRPCCompacted.message) {
    const oldest = Math.min(...requestedRevisions(request));
    const isRight = request.method === 'compact' ? oldest <= replay.compactRevision : oldest < replay.compactRevision;
    return isRight ? undefined : `failed as compacted, but the last compaction is at ${replay.compactRevision}`;
  }
  if (request.method !== 'range' && request.method !== 'compact') return undefined;
  if (outcome.kind !== 'ok' || isSerializable(request)) return undefined;
  const { revision } = request.message;
  const isDone = request.method === 'compact' ? revision <= largest.value : revision > 0 && revision < largest.value;
  if (!isDone || largest.value === 0) return undefined;
  return `returned ${revision}, but that was compacted before it began (${largest.from})`;
}
