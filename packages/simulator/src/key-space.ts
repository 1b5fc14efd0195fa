import { utf8ToBytes } from '@quorate/base';

/** There are few keys, so that clients use the same ones. */
const keyCount = 8;

export const allKeys: readonly string[] = Array.from({ length: keyCount }, (_, i) => `k/${i}`);

/** Only transactions with many puts write these keys. */
export const bulkKeys: readonly string[] = Array.from({ length: 32 }, (_, i) => `k/bulk/${i}`);

/** The prefix of every key that key-value clients write. */
export const keyPrefix = utf8ToBytes('k/');
/** The end of the range of these keys. */
export const keyPrefixEnd = utf8ToBytes('k0');
