/**
 * Checks the value of an option. A rule also gets the options that are missing, with the value `undefined`.
 * @param isPresent tells an option that is set to `undefined` from a missing option
 * @returns the value that the library uses
 */
export type OptionRule = (value: unknown, name: string, isPresent: boolean) => unknown;

/** Has a rule for each option, so that a new option fails the type check until it has a rule. */
export type OptionRules<Options> = { readonly [Name in keyof Options]-?: OptionRule };

/** Returns the advice for an unknown option, or undefined if the list of the options is the best advice. */
export type OptionHint = (name: string, known: readonly string[]) => string | undefined;

/** A rule throws this error, which {@link readOptions} converts to the error of the library. */
export class OptionProblem extends Error {}

const shownLengthMax = 32;

/** Names a value in an error. It shows neither an object nor a long string, because those may contain a secret key. */
export function describeValue(value: unknown): string {
  if (typeof value === 'string') return value.length > shownLengthMax ? 'a long string' : JSON.stringify(value);
  if (typeof value === 'function') return 'a function';
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value !== 'object' || value === null) return String(value);
  return isRecord(value) ? 'an object' : `an object of type ${typeOf(value)}`;
}

export function refuseOption(name: string, expected: string, value: unknown): never {
  throw new OptionProblem(`${name} must be ${expected}, not ${describeValue(value)}`);
}

const typeOf = (value: unknown): string => Object.prototype.toString.call(value).slice(8, -1);

/** A promise, a `Map` or an `AbortSignal` has no properties of its own, and would pass as options that set nothing. */
export const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  ['Object', 'Module'].includes(typeOf(value));

/**
 * Checks the options of a call, because a program may have no type checks. `null` is never a valid value.
 * @param errorOf creates the error for an unknown option or an invalid value
 * @returns what the rules return, without the options that are undefined
 */
export function readOptions(
  options: unknown,
  rules: Readonly<Record<string, OptionRule>>,
  errorOf: (message: string) => Error,
  hint?: OptionHint,
): Record<string, unknown> {
  try {
    if (!isRecord(options)) refuseOption('the options', 'an object', options);
    return readFields(options, rules, '', hint);
  } catch (error) {
    throw error instanceof OptionProblem ? errorOf(error.message) : error;
  }
}

function readFields(
  options: Readonly<Record<string, unknown>>,
  rules: Readonly<Record<string, OptionRule>>,
  prefix: string,
  hint: OptionHint | undefined,
): Record<string, unknown> {
  for (const name of Object.keys(options)) {
    if (Object.hasOwn(rules, name)) continue;
    const known = Object.keys(rules);
    throw new OptionProblem(
      `unknown option ${prefix}${name}; ${hint?.(name, known) ?? `there are ${known.join(', ')}`}`,
    );
  }
  const read: Record<string, unknown> = {};
  for (const name in rules) {
    const value = (rules[name] as OptionRule)(options[name], prefix + name, name in options);
    if (value !== undefined) read[name] = value;
  }
  return read;
}

const where =
  (expected: string, isValid: (value: unknown) => boolean): OptionRule =>
  (value, name) =>
    isValid(value) ? value : refuseOption(name, expected, value);

const methods =
  (...names: readonly string[]): OptionRule =>
  (value, name) => {
    if (Object(value) !== value) refuseOption(name, `an object with the methods ${names.join(', ')}`, value);
    for (const method of names) {
      const found = (value as Record<string, unknown>)[method];
      if (typeof found !== 'function') refuseOption(`${name}.${method}`, 'a function', found);
    }
    return value;
  };

/** The rules that several libraries use. An option is required unless its rule is `optional` or `omittable`. */
export const optionRules = {
  where,
  methods,
  /** The option may be missing or `undefined`, because its default is harmless. */
  optional:
    (rule: OptionRule): OptionRule =>
    (value, name) =>
      value === undefined ? undefined : rule(value, name, true),
  /** The option may be missing. `undefined` may come from an unset variable, for which the default would do harm. */
  omittable:
    (rule: OptionRule): OptionRule =>
    (value, name, isPresent) =>
      isPresent ? rule(value, name, true) : undefined,
  /** The caller checks the value itself. */
  unchecked: (value: unknown): unknown => value,
  boolean: where('true or false', (value) => typeof value === 'boolean'),
  text: where('a string', (value) => typeof value === 'string'),
  nonEmptyText: where('a string that is not empty', (value) => typeof value === 'string' && value !== ''),
  texts: where(
    'a list of strings',
    (value) => Array.isArray(value) && [...value].every((one) => typeof one === 'string'),
  ),
  func: where('a function', (value) => typeof value === 'function'),
  positive: where('a number above 0', (value) => typeof value === 'number' && value > 0),
  notNegative: where('a number from 0 on', (value) => typeof value === 'number' && value >= 0),
  integer: (min: number, max?: number): OptionRule =>
    where(
      `an integer from ${min} ${max === undefined ? 'on' : `to ${max}`}`,
      (value) => Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= (max ?? Infinity),
    ),
  signal: where(
    'an AbortSignal',
    (value) => typeof Object(value).aborted === 'boolean' && 'addEventListener' in Object(value),
  ),
  logger: methods('debug', 'info', 'warn', 'error'),
  object:
    <Options>(rules: OptionRules<Options>, hint?: OptionHint): OptionRule =>
    (value, name) =>
      isRecord(value) ? readFields(value, rules, `${name}.`, hint) : refuseOption(name, 'an object', value),
} as const;
