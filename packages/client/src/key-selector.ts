/** A key: text, or bytes if the key is not UTF-8. */
export type Key = string | Uint8Array;

/**
 * Selects one key, all keys that begin with a prefix, or a range of keys. A range includes its first key and excludes
 * its end. `{ prefix: '' }` selects all keys.
 */
export type KeySelector = Key | { readonly prefix: Key } | { readonly from: Key; readonly to?: Key | undefined };

/** Tells keys from other selectors. In Jest, a Buffer may be no instance of the test's Uint8Array. */
export function isKey(selector: KeySelector): selector is Key {
  return typeof selector === 'string' || ArrayBuffer.isView(selector);
}
