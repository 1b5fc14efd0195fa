import { varintLength } from '@quorate/api';
import { putCost, readShortLength } from '@quorate/state-machine';

/**
 * Returns the quota's cost of a put that has only a key and a value, without decoding the request. Returns -1 for any
 * other request, which the caller must decode and check. A plain put needs no further check, and has its canonical
 * encoding.
 *
 *     0a length key | 12 length value        (an empty value is missing)
 */
export function costOfPlainPut(bytes: Uint8Array): number {
  if (bytes[0] !== 0x0a) return -1;
  const keyLength = readShortLength(bytes, 1);
  if (keyLength <= 0) return -1;
  const keyEnd = 1 + varintLength(keyLength) + keyLength;
  if (keyEnd === bytes.length) return putCost(keyLength, 0);
  const valueLength = bytes[keyEnd] === 0x12 ? readShortLength(bytes, keyEnd + 1) : -1;
  if (valueLength <= 0) return -1;
  return keyEnd + 1 + varintLength(valueLength) + valueLength === bytes.length ? putCost(keyLength, valueLength) : -1;
}
