import type { Growth } from '@quorate/state-machine';

/** Kubernetes adds less than 100 bytes to a pod before it deletes the pod, and about 1,400 bytes to a namespace. */
export const allowanceBytes = 4096;
/** This number of keys can use their allowance at a time. The table then takes about 30 MB. */
export const allowanceKeysMax = 1_000_000;

/**
 * Lets each existing key grow a little while a limit of bytes is exceeded. Many programs mark an object before they
 * delete it, and could otherwise never get below the limit. Each key has its own allowance, so that keys which keep
 * growing do not block the deletion of other keys.
 */
export class GrowthAllowance {
  /** The largest allowed size of each key that has used its allowance, by the id of the key in the index. */
  private readonly bytesMaxById = new Map<number, number>();
  private readonly keysMax: number;

  constructor(keysMax = allowanceKeysMax) {
    this.keysMax = keysMax;
  }

  /** Returns whether the puts stay within the allowances of their keys. The allowances then begin, if they are new. */
  admit(puts: readonly Growth[]): boolean {
    const { bytesMaxById } = this;
    const bytesMaxOf = ({ id, previousBytes }: Growth) => bytesMaxById.get(id) ?? previousBytes + allowanceBytes;
    if (puts.some((put) => put.keys > 0 || put.previousBytes + put.bytes > bytesMaxOf(put))) return false;
    if (bytesMaxById.size + puts.filter(({ id }) => !bytesMaxById.has(id)).length > this.keysMax) return false;
    for (const put of puts) bytesMaxById.set(put.id, bytesMaxOf(put));
    return true;
  }

  /** The index may give the id of a deleted key to another key. */
  keyDeleted(id: number): void {
    this.bytesMaxById.delete(id);
  }

  reset(): void {
    // Clearing a map allocates memory, also if the map is empty.
    if (this.bytesMaxById.size > 0) this.bytesMaxById.clear();
  }
}
