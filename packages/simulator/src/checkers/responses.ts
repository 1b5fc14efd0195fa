import { errors } from '@quorate/api';
import type { History, Operation, Violation } from '../history/history.ts';
import { findDifference } from './difference.ts';
import {
  type CompletedOperation,
  completedOperations,
  contentOf,
  hasChanged,
  inOrderOfInvocation,
  isRead,
  nameOf,
  nameOfRequest,
} from './operations.ts';
import { isOfKeyValue, type Replay, type ReplayedEntry } from './replay.ts';

const checker = 'responses';

/**
 * Compares the responses of clients with the log. Every acknowledged write is in the log exactly once, at the revision
 * of its response, and the response equals that of the model. Every read returns the state of the revision in its
 * header. {@link checkRealTime} checks the times of the operations.
 */
export function checkResponses(history: History, replay: Replay): Violation[] {
  const violations: Violation[] = [];
  const claims = new Map<ReplayedEntry, Operation>();
  for (const completed of completedOperations(inOrderOfInvocation(history.operations))) {
    const { operation } = completed;
    const problem = isRead(operation.request) ? checkRead(completed, replay) : checkWrite(completed, replay, claims);
    if (problem !== undefined) violations.push({ checker, text: `${nameOf(operation)} ${problem}` });
  }
  for (const text of checkOccurrences(history.operations, replay)) violations.push({ checker, text });
  return violations;
}

function checkRead({ operation, response, revision }: CompletedOperation, replay: Replay): string | undefined {
  const expected = replay.model.readAt(revision, operation.request);
  if (expected === undefined) return `returned revision ${revision}, but the last one is ${replay.revision}`;
  if (expected.error !== undefined) {
    return `returned revision ${revision}, but should have failed: ${errors[expected.error].message}`;
  }
  const parts = response.method === 'range' ? (response.parts ?? []) : [];
  const early = parts.slice(0, -1).findIndex(({ header, count, more }) => header !== undefined || count > 0 || more);
  if (early >= 0) return `has a header, count or more in message ${early + 1} of ${parts.length}`;
  const difference = findDifference(response.message, expected.response?.message);
  return difference && `does not return the state of revision ${revision}: ${difference}`;
}

function checkWrite(
  completed: CompletedOperation,
  replay: Replay,
  claims: Map<ReplayedEntry, Operation>,
): string | undefined {
  const { operation, response, revision } = completed;
  const entry = findEntry(completed, replay, claims);
  if (typeof entry === 'string') return entry;
  claims.set(entry, operation);
  const expected = entry.applied.response?.message;
  // The header of a compaction has the revision at the time of the response.
  if (response.method === 'compact') {
    const done = entry.applied.state.revision;
    return revision >= done && revision <= replay.revision
      ? undefined
      : `returned revision ${revision}, but was applied at ${done}, and the last one is ${replay.revision}`;
  }
  const difference = findDifference(response.message, expected);
  return difference && `has another response than entry ${entry.index} at revision ${revision}: ${difference}`;
}

/** Returns the log entry of an acknowledged write, or a description of the violation. */
function findEntry(
  { operation, response, revision }: CompletedOperation,
  replay: Replay,
  claims: ReadonlyMap<ReplayedEntry, Operation>,
): ReplayedEntry | string {
  const same = replay.withContent(contentOf(operation.request));
  if (same.length === 0) return `was acknowledged at revision ${revision}, but is not in the log`;
  const done = same.filter(({ applied }) => applied.error === undefined);
  const [first] = same as [ReplayedEntry];
  if (done.length === 0) return `was acknowledged, but ${nameOfEntry(first)} was rejected`;
  const isCompaction = response.method === 'compact';
  const fitting = done.filter(({ applied }) => isCompaction || applied.state.revision === revision);
  if (fitting.length === 0) {
    const there = replay.changeAt(revision);
    const instead = there === undefined ? `the last one is ${replay.revision}` : `that is ${nameOfEntry(there)}`;
    return `was acknowledged at revision ${revision}, but ${instead}; in the log it is ${done.map(positionOf).join(', ')}`;
  }
  const free = fitting.filter((entry) => !claims.has(entry));
  const changedData = hasChanged(response);
  const chosen = free.find(({ isChange }) => isChange === changedData) ?? free[0];
  if (chosen !== undefined) return chosen;
  const holder = claims.get(fitting[0] as ReplayedEntry) as Operation;
  return `was acknowledged by ${positionOf(fitting[0] as ReplayedEntry)}, which is that of ${nameOf(holder)}`;
}

/**
 * Checks that a request is in the log at most as often as clients sent it, and that a rejected request changed nothing.
 */
function* checkOccurrences(operations: readonly Operation[], replay: Replay): Iterable<string> {
  const writes = operations.filter(({ request }) => !isRead(request));
  for (const [content, group] of Map.groupBy(writes, ({ request }) => contentOf(request))) {
    const entries = replay.withContent(content);
    const [first] = group as [Operation];
    // Members with automatic compaction propose compactions themselves.
    if (entries.length > group.length && first.request.method !== 'compact') {
      yield `${nameOf(first)} was sent ${times(group.length)}, but is in the log ${times(entries.length)}: ${entries.map(positionOf).join(', ')}`;
    }
    const effects = entries.filter(({ isChange }) => isChange);
    const possible = group.filter(({ outcome }) => outcome.kind !== 'rejected').length;
    if (effects.length > possible && entries.length <= group.length) {
      const rejected = group.find(({ outcome }) => outcome.kind === 'rejected') as Operation;
      const { outcome } = rejected;
      const reason = outcome.kind === 'rejected' ? outcome.text : '';
      yield `${nameOf(rejected)} was rejected (${reason}), but was applied: ${effects.map(positionOf).join(', ')}`;
    }
  }
}

function nameOfEntry(entry: ReplayedEntry): string {
  const { request } = entry;
  return `${positionOf(entry)} (${isOfKeyValue(request) ? nameOfRequest(request) : request.method})`;
}

function positionOf({ index, applied, isChange }: ReplayedEntry): string {
  return isChange ? `entry ${index} at revision ${applied.state.revision}` : `entry ${index}`;
}

function times(count: number): string {
  return count === 1 ? 'once' : `${count} times`;
}
