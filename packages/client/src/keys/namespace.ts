import { decodeUtf8Lossy, encodeUtf8Shared, type KeyRange, prefixRangeEnd } from '@quorate/api';
import { concatBytes, copyBytes, emptyBytes } from '@quorate/base';
import { InvalidRequestError } from '../errors.ts';
import { decodeText } from './decode-text.ts';

/** A key: text, or bytes if the key is not UTF-8. */
export type Key = string | Uint8Array;

/**
 * Selects one key, all keys that begin with a prefix, or a range of keys. A range includes its first key and excludes
 * its end. `{ prefix: '' }` selects all keys.
 */
export type KeySelector = Key | { readonly prefix: Key } | { readonly from: Key; readonly to?: Key | undefined };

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

/** Tells keys from other selectors. In Jest, a Buffer may be no instance of the test's Uint8Array. */
export function isKey(selector: KeySelector): selector is Key {
  return typeof selector === 'string' || ArrayBuffer.isView(selector);
}

/** @throws InvalidRequestError */
export function bytesOf(key: Key): Uint8Array {
  if (!isKey(key)) throw new InvalidRequestError('a key must be a string or a Uint8Array');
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
    if ('prefix' in selector) {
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

  /** Returns the name of a key without the prefix. */
  nameOf(bytes: Uint8Array, keyStart = 0, end: number = bytes.length): KeyName {
    const start = keyStart + this.prefix.length;
    const text = decodeText(bytes, start, end);
    if (text !== undefined) return { key: text };
    return { key: decodeUtf8Lossy(bytes, start, end), keyBytes: copyBytes(bytes, start, end) };
  }
}

export const rootNamespace: Namespace = new Namespace(emptyBytes);
