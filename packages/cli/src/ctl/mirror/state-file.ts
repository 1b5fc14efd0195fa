/*
 * Earlier builds have recorded their writes in a file with lines of JSON:
 *
 *     {"version":1,"instance":"…","revision":7,"isComplete":true}    the source
 *     ["KEY","VALUE",5]                                              digests, and the revision of the source's put
 *     ["KEY"]                                                        the mirror has deleted the key
 */
import { hash } from 'node:crypto';
import { open } from 'node:fs/promises';
import { attempt } from '@quorate/base';

export interface StateFile {
  readonly instance: string | undefined;
  /** The revisions of the puts, by the digests of the key and of the value. The last put may not have arrived. */
  readonly puts: ReadonlyMap<string, ReadonlyMap<string, number>>;
}

export const digestOf = (bytes: Uint8Array | string): string =>
  hash('sha256', bytes, 'buffer').toString('base64url', 0, 12);

/** Returns undefined if the file is missing or empty. @throws Error if the file has another content */
export async function readStateFile(path: string): Promise<StateFile | undefined> {
  await using file = await open(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    return undefined;
  });
  if (file === undefined) return undefined;
  const puts = new Map<string, Map<string, number>>();
  let state: StateFile | undefined;
  for await (const text of file.readLines({ autoClose: false })) {
    const line = attempt(() => JSON.parse(text));
    if (state === undefined && line?.version !== 1) throw new Error(`${path} is no state file of a mirror`);
    state ??= { instance: line.instance, puts };
    // A crash may have cut the last line.
    if (!Array.isArray(line)) continue;
    const [key, value, revision] = line;
    if (value === undefined) puts.delete(key);
    else puts.set(key, (puts.get(key) ?? new Map()).set(value, revision));
  }
  return state;
}
