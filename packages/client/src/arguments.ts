import { InvalidRequestError } from './errors.ts';

/** Tells promises from other values, also those of other libraries and of other realms, as in Jest. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as PromiseLike<unknown> | null | undefined)?.then === 'function';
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
  if (typeof id === 'string' ? /^(?:-?\d+)?$/.test(id) : id === false || Number.isSafeInteger(id))
    return BigInt(id as string);
  throw new InvalidRequestError(
    `the lease is ${isThenable(lease) ? 'a promise; await it' : 'neither a lease nor an id'}`,
  );
}
