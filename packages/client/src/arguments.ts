import type { Method } from '@quorate/api';
import { InvalidRequestError } from './errors.ts';

/** Tells promises from other values, also those of other libraries and of other realms, as in Jest. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | null | undefined)?.then === 'function';
}

/** Describes a wrong value without its content, which may be a secret. */
export function describeValue(value: unknown): string {
  if (typeof value === 'number' || typeof value === 'boolean' || value === null || value === undefined)
    return String(value);
  return typeof value === 'object' ? `an instance of ${value.constructor?.name ?? 'Object'}` : `a ${typeof value}`;
}

/** Returns the entry with this name, in any case of its letters. @throws InvalidRequestError */
export function choose<Value>(what: string, name: string, choices: Readonly<Record<string, Value>>): Value {
  const names = Object.keys(choices);
  const found = names.find((one) => one.toLowerCase() === String(name).toLowerCase());
  if (found === undefined) throw new InvalidRequestError(`${what} must be one of ${names.join(', ')}, not ${name}`);
  return choices[found] as Value;
}

/** Returns the id of a lease, which may also have the form that JSON gives it. @throws InvalidRequestError */
export function leaseIdOf(lease: bigint | { readonly id: bigint }): bigint {
  const id: unknown = typeof lease === 'object' ? lease?.id : lease;
  if (typeof id === 'bigint') return id;
  if (typeof id === 'string' ? /^-?\d+$/.test(id) : id === false || Number.isSafeInteger(id))
    return BigInt(id as string);
  throw new InvalidRequestError(
    `the lease is ${isThenable(lease) ? 'a promise; await it' : 'neither a lease nor an id'}`,
  );
}

/** @throws InvalidRequestError */
export function requireFunction(what: string, value: unknown): void {
  if (typeof value !== 'function') throw new InvalidRequestError(`${what} must be a function`);
}

/** @throws InvalidRequestError */
export function requireText(what: string, value: unknown): void {
  if (typeof value !== 'string') throw new InvalidRequestError(`${what} must be a string, not ${describeValue(value)}`);
}

/** @throws InvalidRequestError */
export function requireRevision(call: string, revision: unknown): void {
  if (!Number.isSafeInteger(revision) || (revision as number) < 0)
    throw new InvalidRequestError(`${call} needs a revision, not ${describeValue(revision)}`);
}

/** Copies a list of addresses. @throws InvalidRequestError */
export function urlsOf(what: string, urls: readonly string[]): string[] {
  const list = typeof urls === 'object' && urls !== null && Symbol.iterator in urls ? [...urls] : undefined;
  if (list?.every((url) => typeof url === 'string')) return list;
  throw new InvalidRequestError(`${what} must be an array of strings`);
}

/** @throws InvalidRequestError if an argument does not have the type of its field */
export function encodeRequest<Request, Response>(method: Method<Request, Response>, request: Request): Uint8Array {
  try {
    return method.request.encode(request);
  } catch (cause) {
    throw new InvalidRequestError(
      `an argument of ${method.name} is missing or has a wrong type: ${(cause as Error).message}`,
      { cause },
    );
  }
}

/** @throws InvalidRequestError */
export function requireMethod(method: { readonly path: string }): void {
  if (typeof method?.path !== 'string')
    throw new InvalidRequestError('the method must be one of `services`, such as services.KV.methods.Range');
}
