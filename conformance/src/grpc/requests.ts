import type { Message } from './services.ts';

export const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');

/** As the end of a range, this byte means all keys from the start on. */
export const OPEN_END = bytes('\0');
export const ALL_KEYS = { key: OPEN_END, range_end: OPEN_END };

export function range(key: string, end = '', extra: Message = {}): Message {
  return { key: bytes(key), range_end: bytes(end), ...extra };
}

export const opRange = (...args: Parameters<typeof range>): Message => ({ request_range: range(...args) });
export const opDelete = (...args: Parameters<typeof range>): Message => ({ request_delete_range: range(...args) });
export const opTxn = (request: Message): Message => ({ request_txn: request });
