import type { mvccpb } from '@quorate/api';
import { emptyBytes } from '@quorate/base';
import { withJson } from '../with-json.ts';
import { text, type ValueCodec } from './codecs.ts';
import { decodeText } from './decode-text.ts';
import { KeyValueSpans } from './key-value-spans.ts';
import type { KeyName, Namespace } from './namespace.ts';

/** A key with its value, revisions, version and lease. */
export interface KeyValue<Value = string> extends KeyName {
  /** Reading this property throws an InvalidValueError if the stored value cannot be decoded. */
  readonly value: Value;
  /** The revision that created the key. */
  readonly createRevision: number;
  /** The revision of the last change of the key. */
  readonly modRevision: number;
  /** The number of writes to the key since its creation. A new key has version 1. */
  readonly version: number;
  /** The id of the lease that the key is attached to; 0 if the key has no lease. */
  readonly lease: bigint;
}

/** Ignores the empty values of a range without values. */
const noValue: ValueCodec<undefined> = { encode: () => emptyBytes, decode: () => undefined };

/** Creates an entry. If `decode` throws, so does each read of the entry's value. */
export function entryOf<Value>(
  { key, keyBytes }: KeyName,
  { createRevision, modRevision, version, lease }: Omit<KeyValue, keyof KeyName | 'value'>,
  decode: () => Value,
): KeyValue<Value> {
  let value: Value;
  try {
    value = decode();
  } catch (error) {
    // One invalid value must not prevent the program from reading the others.
    const invalid = { key, createRevision, modRevision, version, lease, ...(keyBytes && { keyBytes }) };
    return Object.defineProperty(withJson(invalid) as unknown as KeyValue<Value>, 'value', {
      enumerable: true,
      get() {
        throw error;
      },
    });
  }
  const result = { key, value, createRevision, modRevision, version, lease };
  return withJson(keyBytes === undefined ? result : { ...result, keyBytes });
}

/** Converts keys and values between requests, responses and the program. */
export class KeyValueReader<Value> {
  readonly namespace: Namespace;
  readonly codec: ValueCodec<Value>;

  constructor(namespace: Namespace, codec: ValueCodec<Value>) {
    this.namespace = namespace;
    this.codec = codec;
  }

  /** Returns a reader for responses that have no values. */
  withoutValues(): KeyValueReader<undefined> {
    return new KeyValueReader(this.namespace, noValue);
  }

  /** Converts a key with its value. The result does not refer to the memory of the response. */
  read(source: mvccpb.KeyValue): KeyValue<Value> {
    const name =
      source instanceof KeyValueSpans
        ? this.namespace.nameOf(source.bytes, source.keyStart, source.keyEnd)
        : this.namespace.nameOf(source.key);
    return entryOf(name, source, () => this.readValue(source));
  }

  private readValue(source: mvccpb.KeyValue): Value {
    if (this.codec === text && source instanceof KeyValueSpans) {
      const value = decodeText(source.bytes, source.valueStart, source.valueEnd);
      if (value !== undefined) return value as Value;
    }
    return this.codec.decode(source.value);
  }
}
