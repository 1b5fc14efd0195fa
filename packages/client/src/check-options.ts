import { isRecord } from '@quorate/base';
import { describeValue } from './arguments.ts';
import { InvalidRequestError } from './errors.ts';
import type { KnownOptions } from './known-options.ts';

/**
 * Rejects unknown options and wrong values, because the call would do something else than it seems to.
 * @throws InvalidRequestError
 */
export function checkOptions(call: string, options: unknown, known: KnownOptions): void {
  if (options === undefined) return;
  if (!isRecord(options))
    throw new InvalidRequestError(`the options of ${call} must be an object, not ${describeValue(options)}`);
  for (const name in options) {
    const value = options[name];
    const type = Object.hasOwn(known, name) ? known[name] : undefined;
    if (type === undefined)
      throw new InvalidRequestError(`${call} has no option ${name}; it has ${Object.keys(known).join(', ') || 'none'}`);
    if (value === undefined && !type.rejectsUndefined) continue;
    if (!type.accepts(value))
      throw new InvalidRequestError(
        `the option ${name} of ${call} must be ${type.expected}, not ${describeValue(value)}`,
      );
    const other = value === false ? undefined : type.excludes?.find((one) => options[one]);
    if (other !== undefined) throw new InvalidRequestError(`${call} cannot have both ${name} and ${other}`);
  }
}
