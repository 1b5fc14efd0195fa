import { deserialize, serialize } from 'node:v8';
import type { Codec } from '../library/api.ts';

/** Stores what `structuredClone` copies, such as `Map`, `Set`, `Date` and `bigint`. An older Node.js may not read what a newer one writes. */
export const structuredCodec: Codec = { encode: (value) => serialize(value), decode: (bytes) => deserialize(bytes) };
