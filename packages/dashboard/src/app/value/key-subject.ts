import type { ByteString } from '../../gateway/bytes.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { type KeyValue, readKey } from '../../gateway/keys.ts';
import type { Subject } from '../write/question.ts';

/** Its value is undefined if the key does not exist. */
export const keySubject = (gateway: Gateway, key: ByteString): Subject<KeyValue | undefined> => ({
  read: async (signal) => (await readKey(gateway, key, 0, signal)).keyValue,
  identify: (keyValue) => keyValue?.modRevision,
  changeText: 'This key has changed meanwhile. Look at it again.',
});
