import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import type { BackupStore } from '../backup-store.ts';
import { joinChunks } from '../join-chunks.ts';
import { isSuspect, type Manifest } from './manifest.ts';
import type { HashFields, HashFile } from './names.ts';

/** Tells where a hash comes from. */
export interface HashOrigin {
  readonly members: readonly string[];
  readonly job: string;
  readonly runMs: number;
}

export const encodeHash = (fields: HashFields & HashOrigin): Uint8Array => latin1ToBytes(`${JSON.stringify(fields)}\n`);

/** Tells whether a hash is neither that of a member that had a CORRUPT alarm later, nor that of another cluster. */
export async function isTrustedHash(store: BackupStore, manifest: Manifest, hash: HashFile): Promise<boolean> {
  if (manifest.corrupt.length + manifest.diverged.length === 0) return true;
  const { members, job, runMs } = await loadHashOrigin(store, hash);
  const hasDiverged = manifest.diverged.some((other) => other.job === job && hash.revision > other.after);
  return !hasDiverged && !isSuspect(manifest, members, runMs);
}

/** Returns an unknown origin for a hash of a preview build, and for a file that cannot be read. */
async function loadHashOrigin(store: BackupStore, { name }: HashFile): Promise<HashOrigin> {
  const unknown: HashOrigin = { members: [], job: '', runMs: 0 };
  try {
    return { ...unknown, ...JSON.parse(latin1FromBytes(await joinChunks(store.read(name)))) };
  } catch {
    return unknown;
  }
}
