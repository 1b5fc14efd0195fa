import { backoffMs } from '@quorate/base';
import { type ByteString, prefixEnd } from './bytes.ts';
import { GatewayError, isTransient } from './errors.ts';
import type { Gateway } from './gateway.ts';
import { type KeyValue, keyValueOf } from './keys.ts';
import type { WatchResponse } from './messages.ts';
import { pageClock } from './page-clock.ts';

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
  /** History before this revision is missing, because the cluster has compacted it. The watch goes on from there. */
  readonly onCompacted?: (revision: number) => void | Promise<void>;
  readonly signal: AbortSignal;
}

const retryMsMin = 250;
const retryMsMax = 5_000;

/**
 * Watches keys and resumes after a lost connection without missing a change. Returns when the signal aborts, and throws
 * errors that stay.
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

/** Returns true if the cluster has compacted the next revision, and false when the connection is lost. */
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
  const create_request = {
    ...(single ? { key: btoa(key) } : { key: btoa(key || '\0'), range_end: btoa(end) }),
    ...(position.next === 0 ? {} : { start_revision: position.next }),
    prev_kv: withPrevious,
  };
  for await (const response of gateway.stream<WatchResponse>('watch', { create_request }, { signal, requiresLeader })) {
    if (response.compact_revision !== undefined) {
      position.next = Number(response.compact_revision);
      await onCompacted(position.next);
      return true;
    }
    if (response.canceled) throw new GatewayError(response.cancel_reason ?? 'the watch was canceled', 2);
    if (response.created) {
      onSuccess();
      onOpen();
      if (position.next === 0) position.next = Number(response.header?.revision ?? 0) + 1;
    }
    const changes = (response.events ?? []).map(
      ({ type, kv = {}, prev_kv }): KeyChange => ({
        type: type === 'DELETE' ? 'delete' : 'put',
        current: keyValueOf(kv),
        previous: prev_kv === undefined ? undefined : keyValueOf(prev_kv),
      }),
    );
    const last = changes.at(-1);
    if (last === undefined) continue;
    position.next = last.current.modRevision + 1;
    onChanges(changes);
  }
  return false;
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
