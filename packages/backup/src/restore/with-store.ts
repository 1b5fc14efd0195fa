import { silentLogger } from '@quorate/base';
import { type MvccStore, openStore } from '@quorate/state-machine';
import { type Backend, openBackend } from '@quorate/storage';
import type { RestoreDeps } from './contract.ts';

const options = { mustExist: true, cacheBytesMax: 32 * 1024 * 1024, onFatal: () => {} };

/** Opens a restored database as a member does. No client waits, so a compaction makes no pauses. */
export async function withStore<Result>(
  { disk, clock, random }: RestoreDeps,
  path: string,
  work: (store: MvccStore, backend: Backend) => Promise<Result>,
): Promise<Result> {
  const backend = await openBackend({ disk, clock }, path, options);
  try {
    const deps = { backend, clock, random, logger: silentLogger };
    const store = await openStore(deps, { compactionBatch: 20_000, compactionPauseMs: 0 });
    try {
      await store.whenCompacted();
      return await work(store, backend);
    } finally {
      store.close();
    }
  } finally {
    await backend.close();
  }
}

/** Removes the history, and the space that it has taken. */
export function compactDatabase(deps: RestoreDeps, path: string): Promise<void> {
  return withStore(deps, path, async (store, backend) => {
    await store.compact(store.currentRevision).physical;
    await backend.defragment();
  });
}
