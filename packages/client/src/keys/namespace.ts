import { decodeUtf8Lossy, encodeUtf8Shared, type KeyRange, prefixRangeEnd } from '@quorate/api';
import { concatBytes, copyBytes, emptyBytes } from '@quorate/base';
import { InvalidRequestError } from '../errors.ts';
import { isKey, type Key, type KeySelector } from '../key-selector.ts';
import { requireWellFormed } from '../well-formed.ts';
import { decodeText } from './decode-text.ts';

/** The name of a key in results. */
export interface KeyName {
  readonly key: string;
  /**
   * The key as bytes. This property is set only if the key is not UTF-8. `key` then contains replacement characters.
   */
  readonly keyBytes?: Uint8Array;
}

const firstKey = Uint8Array.of(0);
const noEnd = firstKey;

/** @throws InvalidRequestError */
export function bytesOf(key: Key): Uint8Array {
  if (!isKey(key)) throw new InvalidRequestError('a key must be a string or a Uint8Array');
  requireWellFormed('the key', key);
  return typeof key === 'string' ? encodeUtf8Shared(key) : key;
}

/** Adds a prefix to the keys in requests and removes it from those in results. */
export class Namespace {
  readonly prefix: Uint8Array;
  private readonly end: Uint8Array;

  constructor(prefix: Uint8Array) {
    this.prefix = prefix;
    this.end = prefixRangeEnd(prefix);
  }

  /** @throws InvalidRequestError */
  child(prefix: Key): Namespace {
    return new Namespace(concatBytes([this.prefix, bytesOf(prefix)]));
  }

  /** @throws InvalidRequestError for an empty key */
  keyOf(key: Key): Uint8Array {
    const bytes = bytesOf(key);
    if (bytes.length === 0) throw new InvalidRequestError('the key is empty');
    return this.add(bytes);
  }

  private add(key: Uint8Array): Uint8Array {
    return this.prefix.length === 0 ? key : concatBytes([this.prefix, key]);
  }

  /** @throws InvalidRequestError for an empty key or an empty interval */
  rangeOf(selector: KeySelector): KeyRange {
    if (typeof selector !== 'object' || selector === null || isKey(selector)) {
      return { key: this.keyOf(selector), rangeEnd: emptyBytes };
    }
    const isPrefix = 'prefix' in selector;
    for (const name in selector) {
      if (isPrefix ? name !== 'prefix' : name !== 'from' && name !== 'to')
        throw new InvalidRequestError(`a selector is a key, { prefix } or { from, to }, but this one has ${name}`);
    }
    if (isPrefix) {
      const prefix = this.add(bytesOf(selector.prefix));
      return { key: prefix.length === 0 ? firstKey : prefix, rangeEnd: prefixRangeEnd(prefix) };
    }
    const { from, to } = selector;
    const key = this.add(bytesOf(from));
    return {
      key: key.length === 0 ? firstKey : key,
      rangeEnd: to === undefined ? (this.prefix.length === 0 ? noEnd : this.end) : this.keyOf(to),
    };
  }

  /**
   * Does the same for a call that does harm if its range has no end by accident.
   * @throws InvalidRequestError
   */
  strictRangeOf(call: string, selector: KeySelector): KeyRange {
    const range = this.rangeOf(selector);
    if (!isKey(selector) && 'to' in selector && selector.to === undefined)
      throw new InvalidRequestError(`${call} would cover all later keys, because to is undefined; omit to for that`);
    return range;
  }

  /** Returns the name of a key without the prefix. */
  nameOf(bytes: Uint8Array, keyStart = 0, end: number = bytes.length): KeyName {
    const start = keyStart + this.prefix.length;
    const text = decodeText(bytes, start, end);
    if (text !== undefined) return { key: text };
    return { key: decodeUtf8Lossy(bytes, start, end), keyBytes: copyBytes(bytes, start, end) };
  }
}

export const rootNamespace: Namespace = new Namespace(emptyBytes);

/** Quotes a key with the prefix of its namespace, so that the reader of a log can find the key in the cluster. */
export function quoteKey({ prefix }: Namespace, key: string): string {
  return JSON.stringify(decodeUtf8Lossy(prefix, 0, prefix.length) + key);
}
