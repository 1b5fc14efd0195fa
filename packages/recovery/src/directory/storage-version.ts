import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import type { ReadableBucket } from '@quorate/bbolt';
import { parseVersion } from '@quorate/state-machine';
import { MetaKey } from '@quorate/storage';

export const storageVersionKey = latin1ToBytes(MetaKey.storageVersion);

/** Returns the version that the bucket `meta` contains since 3.6, or an empty text. */
export function storageVersion(meta: Pick<ReadableBucket, 'get'> | undefined): string {
  const bytes = meta?.get(storageVersionKey);
  const text = bytes === undefined ? '' : latin1FromBytes(bytes);
  return parseVersion(text) === undefined ? '' : text;
}
