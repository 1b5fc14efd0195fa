import { decodeByteText, encodeByteText } from '@quorate/api';
import { InvalidRequestError } from './errors.ts';

/**
 * UTF-8 would store half of a surrogate pair as U+FFFD, so different names would mean the same thing.
 * @throws InvalidRequestError
 */
export function requireWellFormed(what: string, text: unknown): void {
  if (typeof text === 'string' && !text.isWellFormed())
    throw new InvalidRequestError(`${what} has half of a surrogate pair, which UTF-8 cannot store; use toWellFormed()`);
}

/**
 * Checks the names, passwords and addresses of a request. A name that is not UTF-8 has surrogates in the place of its
 * bytes, and stays usable.
 * @throws InvalidRequestError
 */
export function requireWellFormedFields(request: unknown): void {
  for (const [name, field] of Object.entries(request ?? {})) {
    if (typeof field === 'string' && decodeByteText(encodeByteText(field)) === field) continue;
    for (const text of Array.isArray(field) ? field : [field]) requireWellFormed(`the argument ${name}`, text);
  }
}
