import { InvalidRequestError } from '../errors.ts';
import type { ValueCodec } from './codecs.ts';
import { KeyValueReader } from './key-value.ts';
import type { Namespace } from './namespace.ts';

/** Returns a reader for a codec that comes from the program. @throws InvalidRequestError */
export function createReader<Value>(namespace: Namespace, codec: ValueCodec<Value>): KeyValueReader<Value> {
  // A program that only reads or only writes needs just one of the methods.
  if (typeof (codec?.encode ?? codec?.decode) !== 'function')
    throw new InvalidRequestError('the codec must be `text`, `bytes`, `json()` or an object with encode and decode');
  return new KeyValueReader(namespace, codec);
}
