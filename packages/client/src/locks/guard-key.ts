import type { ClientParts } from '../client-parts.ts';
import type { KeyValue, KeyValueReader } from '../keys/key-value.ts';
import type { Lease } from '../leases/lease.ts';
import type { KeyEvent } from '../watch/key-event.ts';
import { type ResetEvent, Watch } from '../watch/watch.ts';

/**
 * Ends the lease when its key disappears, by a delete or a restore. The cluster goes on renewing such a lease, while
 * the next client gets the lock. Resolves when the server has created the watch.
 */
export function guardKey(
  parts: ClientParts,
  reader: KeyValueReader<Uint8Array>,
  { key, createRevision, lease }: { readonly key: string; readonly createRevision: number; readonly lease: Lease },
): Promise<void> {
  const watch = new Watch<KeyEvent<Uint8Array> | ResetEvent>(parts, reader, key, {
    snapshot: true,
    signal: lease.signal,
  });
  const lose = (problem: string) => {
    if (!lease.signal.aborted) parts.leases.abandon(lease, `the key ${JSON.stringify(key)} ${problem}`);
  };
  const follow = async () => {
    let own: KeyValue<Uint8Array> | undefined;
    for await (const { events } of watch.batches()) {
      for (const event of events) own = event.type === 'put' ? event.current : undefined;
      if (own?.createRevision !== createRevision) lose('was deleted');
      else if (own.lease !== lease.id && own.lease !== 0n) lose('has another lease');
    }
  };
  follow().catch((error: unknown) => lose(`cannot be watched: ${error}`));
  return watch.created;
}
