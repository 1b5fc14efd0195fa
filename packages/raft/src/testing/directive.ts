/** One argument of a directive: `key`, `key=value` or `key=(v1,v2)`. */
export interface ScenarioArgument {
  readonly key: string;
  /** Undefined for a bare word; empty for `key=()`. */
  readonly values: readonly string[] | undefined;
}

export interface Directive {
  readonly command: string;
  readonly args: readonly ScenarioArgument[];
}

/**
 * Parses a directive line. Quotes have no special meaning: a value ends at the next blank, or at its closing
 * parenthesis.
 * @throws {Error} with the line and column of a syntax error.
 */
export function parseDirective(text: string, line: number): Directive {
  const malformed = (at: number): never => {
    throw new Error(`line ${line}: cannot parse directive at column ${at + 1}: ${text}`);
  };
  const args: ScenarioArgument[] = [];
  const word = /[^\s=]+/y;
  let at = 0;
  const match = (pattern: RegExp): string | undefined => {
    pattern.lastIndex = at;
    const matched = pattern.exec(text)?.[0];
    at += matched?.length ?? 0;
    return matched;
  };
  match(/\s*/y);
  const command = match(/\S+/y) ?? malformed(at);
  for (match(/\s*/y); at < text.length; match(/\s*/y)) {
    const key = match(word) ?? malformed(at);
    if (text[at] !== '=') {
      args.push({ key, values: undefined });
      continue;
    }
    at++;
    if (text[at] !== '(') {
      args.push({ key, values: [match(/\S*/y) ?? ''] });
      continue;
    }
    const end = closingParenthesis(text, at);
    if (end < 0) malformed(at);
    args.push({ key, values: splitList(text.slice(at + 1, end)) });
    at = end + 1;
  }
  return { command, args };
}

function closingParenthesis(text: string, open: number): number {
  let depth = 0;
  for (let i = open; i < text.length; i++) {
    if (text[i] === '(') depth++;
    if (text[i] === ')' && --depth === 0) return i;
  }
  return -1;
}

/** Splits values at commas and blanks that are not inside inner parentheses. */
function splitList(text: string): string[] {
  const values: string[] = [];
  let depth = 0;
  let value = '';
  for (const char of `${text},`) {
    if (char === '(') depth++;
    if (char === ')') depth--;
    if (depth > 0 || !/[\s,]/.test(char)) {
      value += char;
    } else {
      if (value !== '') values.push(value);
      value = '';
    }
  }
  return values;
}

/** Returns the values of all arguments `key` in order. @throws {Error} when one has no value */
export function listOf({ args }: Directive, key: string): readonly string[] {
  return args.flatMap((arg) => {
    if (arg.key !== key) return [];
    if (arg.values === undefined) throw new Error(`${key} needs a value`);
    return arg.values;
  });
}

/**
 * Returns the single value of `key`; undefined when it is missing. The last one is used if it is repeated.
 * @throws {Error} for a list
 */
export function optionOf(directive: Directive, key: string): string | undefined {
  const matching = directive.args.filter((arg) => arg.key === key);
  if (matching.some(({ values }) => values !== undefined && values.length !== 1)) throw new Error(`${key} is no list`);
  return listOf(directive, key).at(-1);
}

/** Tells whether `key=true` is set. @throws {Error} for a value other than true and false */
export function flagOf(directive: Directive, key: string): boolean {
  const value = optionOf(directive, key);
  if (value === undefined || /^(?:0|f|false)$/i.test(value)) return false;
  if (/^(?:1|t|true)$/i.test(value)) return true;
  throw new Error(`${key} must be true or false, not ${value}`);
}

/** Parses a count or an index. @throws {Error} for other text */
export function numberFrom(text: string | undefined, what: string): number {
  const value = Number(text);
  if (text === undefined || !/^\d+$/.test(text) || !Number.isSafeInteger(value)) {
    throw new Error(`${what} must be a number up to 2^53 - 1, not ${text}`);
  }
  return value;
}

/** @throws {Error} for text that is not an id */
export function idFrom(text: string | undefined): bigint {
  if (text === undefined || !/^\d+$/.test(text)) throw new Error(`not a node: ${text}`);
  return BigInt(text);
}

/** Returns the arguments that are bare words. */
export function wordsOf({ args }: Directive): readonly string[] {
  return args.filter(({ values }) => values === undefined).map(({ key }) => key);
}

/** @throws {Error} for an unknown option, and for an option without a value */
export function checkOptions({ args }: Directive, allowed: readonly string[]): void {
  for (const { key, values } of args) {
    if (values !== undefined && !allowed.includes(key)) throw new Error(`unknown option ${key}`);
    if (values === undefined && allowed.includes(key)) throw new Error(`${key} needs a value`);
  }
}
