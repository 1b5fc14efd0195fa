import { backoffMs } from '@quorate/base';
import { type ByteString, prefixEnd } from './bytes.ts';
import { GatewayError, isTransient } from './errors.ts';
import type { Gateway } from './gateway.ts';
import { type KeyValue, keyValueOf } from './keys.ts';
import type { WatchResponse } from './messages.ts';
import { pageClock } from './page-clock.ts';
import { readAhead } from './read-ahead.ts';
import { checkReadPermission } from './read-permission.ts';

export interface KeyChange {
  readonly type: 'put' | 'delete';
  /** For a delete, only `key` and `modRevision` are set. */
  readonly current: KeyValue;
  readonly previous: KeyValue | undefined;
}

export interface WatchOptions {
  /** The first revision of interest. The default is the next one. */
  readonly startRevision?: number;
  /** Watches one key and not a prefix. */
  readonly single?: boolean;
  /** Watches the keys up to this one and not a prefix. */
  readonly end?: ByteString;
  readonly withPrevious?: boolean;
  /** With false, the watch sends the history that the member has even without a leader, and then stays silent. */
  readonly requiresLeader?: boolean;
  readonly onChanges: (changes: readonly KeyChange[]) => void;
  /** The watch is active, also after each interruption. */
  readonly onOpen?: () => void;
  /** The watch was interrupted and tries again. */
  readonly onInterrupted?: (error: unknown) => void;
  /** The watch waits for a sign-in. It fails if the user declines. */
  readonly onLoginNeeded?: () => void;
  /** History before this revision is missing, because the cluster has compacted it. The watch goes on from there. */
  readonly onCompacted?: (revision: number) => void | Promise<void>;
  readonly signal: AbortSignal;
}

const retryMsMin = 250;
const retryMsMax = 5_000;
/** A busy watch checks the permission at most once in this time. */
const checkIntervalMs = 100;
/** The watch stops reading while responses of this length wait for the check of the permission. */
const waitingLengthMax = 16 * 1024 * 1024;

/**
 * Watches keys and resumes after a lost connection without missing a change. Returns when the signal aborts, and throws
 * errors that stay.
 *
 * etcd checks the permission only when it creates a watch. So this function checks the permission again after changes
 * have arrived, and before it delivers them.
 */
export async function watch(gateway: Gateway, key: ByteString, options: WatchOptions): Promise<void> {
  const { signal, onInterrupted = () => {} } = options;
  const position = { next: options.startRevision ?? 0 };
  let failures = 0;
  while (!signal.aborted) {
    const token = gateway.token;
    try {
      const isCompacted = await watchOnce(gateway, key, options, position, () => {
        failures = 0;
      });
      if (signal.aborted) return;
      if (isCompacted) continue;
      onInterrupted(undefined);
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof GatewayError) {
        if (error.kind === 'login') {
          options.onLoginNeeded?.();
          await gateway.renewLogin(token);
          continue;
        }
        if (!isTransient(error)) throw error;
      }
      onInterrupted(error);
    }
    await delay(backoffMs(retryMsMin, ++failures, retryMsMax), signal);
  }
}

/** Returns true if the cluster has compacted the next revision, and false if the watch is interrupted. */
async function watchOnce(
  gateway: Gateway,
  key: ByteString,
  {
    single = false,
    end = prefixEnd(key),
    withPrevious = false,
    requiresLeader = true,
    onChanges,
    onOpen = () => {},
    onCompacted = () => {},
    signal,
  }: WatchOptions,
  position: { next: number },
  onSuccess: () => void,
): Promise<boolean> {
  const range = single ? { key: btoa(key) } : { key: btoa(key || '\0'), range_end: btoa(end) };
  // A browser delays new WebSockets after failed ones, so an ordinary call must reach the server first.
  await checkReadPermission(gateway, range, signal);
  const start = position.next === 0 ? {} : { start_revision: position.next };
  const request = { create_request: { ...range, ...start, prev_kv: withPrevious } };
  const ended = new AbortController();
  const options = { signal: AbortSignal.any([signal, ended.signal]), requiresLeader, isBackground: true };
  const responses = gateway.stream<WatchResponse>('watch', request, options);
  try {
    for await (const batch of readAhead(responses, lengthOf, waitingLengthMax)) {
      if (signal.aborted) break;
      const created = batch.find(({ created, canceled }) => created && !canceled);
      if (created !== undefined) {
        onSuccess();
        onOpen();
        if (position.next === 0) position.next = Number(created.header?.revision ?? 0) + 1;
      }
      const changes = batch.flatMap(changesOf);
      const revision = changes.at(-1)?.current.modRevision;
      if (revision !== undefined) {
        // Another member may answer the check. If it lags, it may not know of a revocation before these changes.
        if ((await checkReadPermission(gateway, range, signal)) < revision || signal.aborted) break;
        position.next = revision + 1;
        onChanges(changes);
      }
      const last = batch.find(({ canceled, compact_revision }) => canceled || compact_revision !== undefined);
      if (last?.compact_revision !== undefined) {
        position.next = Number(last.compact_revision);
        await onCompacted(position.next);
        return true;
      }
      if (last !== undefined) {
        // A member gives the same reason for a missing permission and for a missing login. The check tells them apart.
        await checkReadPermission(gateway, range, signal);
        throw new GatewayError(last.cancel_reason ?? 'the watch was canceled', 2);
      }
      if (revision !== undefined) await delay(checkIntervalMs, signal);
    }
    return false;
  } finally {
    ended.abort();
  }
}

function changesOf({ events = [] }: WatchResponse): KeyChange[] {
  return events.map(({ type, kv = {}, prev_kv }) => ({
    type: type === 'DELETE' ? 'delete' : 'put',
    current: keyValueOf(kv),
    previous: prev_kv === undefined ? undefined : keyValueOf(prev_kv),
  }));
}

function lengthOf({ events = [] }: WatchResponse): number {
  const eventLength = 200;
  const lengths = events.flatMap(({ kv, prev_kv }) => [kv?.key, kv?.value, prev_kv?.key, prev_kv?.value]);
  return lengths.reduce((sum, text) => sum + (text?.length ?? 0), events.length * eventLength);
}

function delay(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const timer = pageClock.setTimer(ms, finish);
    function finish() {
      timer.cancel();
      signal.removeEventListener('abort', finish);
      resolve();
    }
    signal.addEventListener('abort', finish);
  });
}
