import type { KeyRange } from '@quorate/api';
import { latin1FromBytes, latin1ToBytes } from '@quorate/base';
import type { KeySelector } from '../key-selector.ts';

/** A key with the prefix of its namespace, in latin1. These strings have the order of their bytes. */
export type KeyId = string;

/** The end is exclusive. */
export interface Interval {
  readonly from: KeyId;
  readonly to: KeyId;
}

/** This character is not in latin1, so it comes after all keys. */
const noEnd = '\u0100';

export const intervalOfKey = (id: KeyId): Interval => ({ from: id, to: `${id}\0` });
export const contains = ({ from, to }: Interval, id: KeyId): boolean => from <= id && id < to;
export const isEmpty = ({ from, to }: Interval): boolean => from >= to;

export function intervalOf({ key, rangeEnd }: KeyRange): Interval {
  const [from, end] = [latin1FromBytes(key), latin1FromBytes(rangeEnd)];
  return end === '' ? intervalOfKey(from) : { from, to: end === '\0' ? noEnd : end };
}

/** Returns a selector for the root namespace. */
export function selectorOf({ from, to }: Interval): KeySelector {
  const key = latin1ToBytes(from);
  if (to === intervalOfKey(from).to) return key;
  return to === noEnd ? { from: key } : { from: key, to: latin1ToBytes(to) };
}
