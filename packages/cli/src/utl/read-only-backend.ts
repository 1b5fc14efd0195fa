import type { Backend, BackendView } from '@quorate/storage';

/** Lets a store read the content of a file that is open for reading only. Everything that would write throws. */
export function readOnlyBackend(view: BackendView): Backend {
  const refuse = (): never => {
    throw new Error('the database is open for reading only');
  };
  return {
    get: (bucket, key) => view.get(bucket, key),
    range: (bucket, start, end, limit, visit) => view.range(bucket, start, end, limit, visit),
    getRevision: (main, sub, tombstone) => view.getRevision(main, sub, tombstone),
    rangeRevisions: (fromMain, fromSub, toMain, visit) => view.rangeRevisions(fromMain, fromSub, toMain, visit),
    scanRevisions: (fromMain, fromSub, toMain, visit) => view.scanRevisions(fromMain, fromSub, toMain, visit),
    consistentIndex: view.consistentIndex,
    consistentTerm: view.consistentTerm,
    put: refuse,
    delete: refuse,
    putRevision: refuse,
    deleteRevision: refuse,
    setConsistentIndex: refuse,
    holdBatch: refuse,
    releaseBatch: refuse,
    followLog: refuse,
    commit: refuse,
    pendingBytes: () => 0,
    whenBelow: () => undefined,
    size: refuse,
    sizeInUse: refuse,
    openReads: refuse,
    hash: refuse,
    openView: refuse,
    snapshot: refuse,
    defragment: refuse,
    shrink: refuse,
    retire: refuse,
    abandon: refuse,
    close: refuse,
  };
}
