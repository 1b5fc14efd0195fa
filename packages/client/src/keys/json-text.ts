// Converts between values and JSON. An integer beyond 2^53 is a bigint, so that it keeps its digits.
import { describeLoss, findJsonLoss } from '@quorate/base';
import { isThenable } from '../arguments.ts';
import { InvalidValueError } from '../errors.ts';

/** TypeScript does not declare the access to the source text yet. */
const exactJson = JSON as unknown as {
  parse(source: string, reviver: (name: string, value: unknown, context: { source: string }) => unknown): unknown;
  rawJSON(text: string): unknown;
};

/** Revivers and replacers are slow, so only a text that matches gets one. */
const longDigits = /(?<![\d.])\d{16}/;

const isLarge = (value: number | bigint): boolean => Math.abs(Number(value)) > Number.MAX_SAFE_INTEGER;

/** Tells whether the text of a number reads as a bigint. */
export const isBigintText = (text: string): boolean => /^-?\d+$/.test(text) && isLarge(Number(text));

/** A large number has an exponent, so that it does not read as a bigint. */
export const numberText = (value: number): string => (isLarge(value) ? value.toExponential() : String(value));

/** @throws InvalidValueError */
export function parseJson(source: string): unknown {
  try {
    if (!longDigits.test(source)) return JSON.parse(source);
    return exactJson.parse(source, (_, value, context) =>
      typeof value === 'number' && isBigintText(context.source) ? BigInt(context.source) : value,
    );
  } catch (cause) {
    if (!(cause instanceof SyntaxError)) throw cause;
    throw new InvalidValueError(`the value is not JSON: ${cause.message}`, { cause });
  }
}

/**
 * @param allowsSmallBigints is true if a schema decides on the type, because such a bigint reads as a number
 * @throws InvalidValueError
 */
export function stringifyJson(value: unknown, allowsSmallBigints: boolean): string {
  if (isThenable(value)) throw new InvalidValueError('the value is a promise; await it');
  try {
    const source = stringifyExactly(value, allowsSmallBigints);
    if (source === undefined) throw new InvalidValueError('the value has no form in JSON');
    const loss = findJsonLoss(value, true);
    if (loss !== undefined) throw new InvalidValueError(`${describeLoss(loss)}, which JSON cannot store`);
    return source;
  } catch (cause) {
    if (!(cause instanceof TypeError)) throw cause;
    throw new InvalidValueError(`the value has no form in JSON: ${cause.message}`, { cause });
  }
}

function stringifyExactly(value: unknown, allowsSmallBigints: boolean): string | undefined {
  try {
    const source: string | undefined = JSON.stringify(value);
    if (source === undefined || !longDigits.test(source)) return source;
  } catch (error) {
    // A bigint causes a TypeError. The second attempt reports any other cause again.
    if (!(error instanceof TypeError)) throw error;
  }
  return JSON.stringify(value, function (this: Record<string, unknown>, name: string, converted: unknown) {
    // Some programs give all bigints a `toJSON`, which would turn a stored integer into a string.
    const own = this[name];
    const part = typeof own === 'bigint' && isLarge(own) ? own : converted;
    if (typeof part === 'number') return Number.isFinite(part) ? exactJson.rawJSON(numberText(part)) : part;
    if (typeof part !== 'bigint') return part;
    if (allowsSmallBigints || isLarge(part)) return exactJson.rawJSON(String(part));
    throw new InvalidValueError(`the bigint ${part} would read as a number; pass a number, or use a schema`);
  });
}
