import type { Explanation } from 'quorate/config';
import { ExitError, exitCodes, type Invocation } from './command.ts';

export function badArguments(message: string, explanation?: ErrorOptions & Explanation): ExitError {
  return new ExitError(exitCodes.badArguments, message, explanation);
}

/** The number or the kind of the arguments is wrong, so a person gets the usage. */
export const badUsage = (message: string): ExitError => badArguments(message, { reason: 'usage' });

/** Returns the only argument. @param problem is the message for any other number of arguments */
export function onlyArgument({ args }: Invocation, problem: string): string {
  const [first] = args;
  if (first === undefined || args.length > 1) throw badUsage(problem);
  return first;
}

const limits = { uint: [0n, 2n ** 64n - 1n], int: [-(2n ** 63n), 2n ** 63n - 1n] } as const;

/** Reads an integer like Go's `ParseInt` and `ParseUint`. @returns the value, or Go's error */
export function parseInteger(text: string, base: 10 | 16, kind: keyof typeof limits): bigint | string {
  const parser = kind === 'int' ? 'ParseInt' : 'ParseUint';
  const fail = (reason: string): string => `strconv.${parser}: parsing ${JSON.stringify(text)}: ${reason}`;
  const pattern = base === 16 ? /^([+-]?)([\da-f]+)$/i : /^([+-]?)(\d+)$/;
  const [, sign, digits] = pattern.exec(text) ?? [];
  if (digits === undefined || (kind === 'uint' && sign !== '')) return fail('invalid syntax');
  const magnitude = BigInt(base === 16 ? `0x${digits}` : digits);
  const value = sign === '-' ? -magnitude : magnitude;
  const [min, max] = limits[kind];
  return value < min || value > max ? fail('value out of range') : value;
}

export function leaseId(text: string, what = 'lease ID arg'): bigint {
  const id = parseInteger(text, 16, 'int');
  if (typeof id !== 'string') return id;
  throw badArguments(`bad ${what} (${id}), expecting ID in Hex`, {
    problem: `${JSON.stringify(text)} is not a lease ID`,
    advice: /^0x/i.test(text)
      ? 'Leave out 0x.'
      : 'Use the hexadecimal ID that "lease grant SECONDS" or "lease list" prints.',
  });
}
