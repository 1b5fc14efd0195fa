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
 * Reads a key and follows its changes. A hidden tab does not watch, because all tabs share six HTTP/1 connections to a
 * server.
 * @param revision 0 for the current state; other revisions do not change
 */
export function useFollowedKey(key: ByteString, revision: number): FollowedKey {
  const { gateway } = useDashboard();
  const { state, reload } = useLoad((signal) => readKey(gateway, key, revision, signal), [key, revision]);
  const [changed, setChanged] = useState<ReadKey>();
  const [isStale, setStale] = useState(false);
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
      onCompacted: reload,
      onChanges(changes) {
        for (const { type, current } of changes)
          setChanged({ keyValue: type === 'put' ? current : undefined, revision: current.modRevision });
      },
    }).catch(() => setStale(true));
    return () => {
      document.removeEventListener('visibilitychange', onVisibility);
      controller.abort();
    };
  }, [read]);
  const isNewer = read !== undefined && changed !== undefined && changed.revision > read.revision;
  return { state: isNewer ? { status: 'ready', value: changed } : state, reload, isStale };
}
