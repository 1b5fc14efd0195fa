import { useEffect, useState } from 'preact/hooks';
import type { ByteString } from '../../gateway/bytes.ts';
import { type ReadKey, readKey } from '../../gateway/keys.ts';
import { watch } from '../../gateway/watch.ts';
import { useDashboard } from '../shell/context.ts';
import { type Loading, useLoad } from '../shell/load.tsx';

interface FollowedKey extends Loading<ReadKey> {
  /** The watch is interrupted, so the value may be out of date. */
  readonly isStale: boolean;
}

/**
 * Reads a key and follows its changes. A hidden tab does not watch, because a watch that cannot use a WebSocket
 * occupies one of the six HTTP/1 connections that all tabs share.
 * @param revision 0 for the current state; other revisions do not change
 */
export function useFollowedKey(key: ByteString, revision: number): FollowedKey {
  const { gateway } = useDashboard();
  const { state, reload } = useLoad((signal) => readKey(gateway, key, revision, signal), [key, revision]);
  const [changed, setChanged] = useState<ReadKey>();
  const [isStale, setStale] = useState(false);
  const [failure, setFailure] = useState<{ readonly read: ReadKey; readonly error: unknown }>();
  const read = state.status === 'ready' && revision === 0 ? state.value : undefined;
  useEffect(() => {
    if (read === undefined) return;
    const controller = new AbortController();
    const onVisibility = () => (document.hidden ? controller.abort() : reload());
    document.addEventListener('visibilitychange', onVisibility);
    if (document.hidden) controller.abort();
    watch(gateway, key, {
      single: true,
      startRevision: read.revision + 1,
      signal: controller.signal,
      onOpen: () => setStale(false),
      onInterrupted: () => setStale(true),
      // The dialog of the sign-in tells the reason.
      onLoginNeeded: () => setStale(false),
      onCompacted: reload,
      onChanges(changes) {
        for (const { type, current } of changes)
          setChanged({ keyValue: type === 'put' ? current : undefined, revision: current.modRevision });
      },
    }).catch((error: unknown) => {
      if (!controller.signal.aborted) setFailure({ read, error });
    });
    return () => {
      document.removeEventListener('visibilitychange', onVisibility);
      controller.abort();
    };
  }, [read]);
  const isNewer = read !== undefined && changed !== undefined && changed.revision > read.revision;
  if (state.status !== 'ready') return { state, reload, isStale: false };
  // The watch has ended for good. A successful reload starts a new watch.
  const hasFailed = failure !== undefined && failure.read === read;
  const problem = state.problem ?? (hasFailed ? failure.error : undefined);
  const value = isNewer ? changed : state.value;
  return { state: { status: 'ready', value, problem }, reload, isStale: isStale && !hasFailed };
}
