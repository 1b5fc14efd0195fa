// A JSON parser (RFC 8259) that keeps information which `JSON.parse` loses: 64-bit numbers, duplicate names, and the
// end of each value when a body contains several values.

import { shareErrorClass } from './share-error-class.ts';

/** A JSON number with its original text, so that a 64-bit integer loses no digits. */
export class JsonNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** An object with its members in order. A name may occur twice. */
export class JsonObject {
  readonly members: readonly (readonly [name: string, value: JsonValue])[];

  constructor(members: readonly (readonly [name: string, value: JsonValue])[]) {
    this.members = members;
  }
}

/** Any parsed JSON value. */
export type JsonValue = null | boolean | string | JsonNumber | JsonObject | readonly JsonValue[];

/** Reports text that is not JSON, or JSON that is not the expected message. */
export class JsonError extends Error {
  override readonly name = 'JsonError';
  /** The text ended inside a value, so more text may complete it. */
  readonly incomplete: boolean;

  constructor(message: string, incomplete = false) {
    super(message);
    this.incomplete = incomplete;
  }
}
shareErrorClass(JsonError, 'JsonError');

/** Reports JSON that has more values than the caller allows. */
export class JsonLimitError extends JsonError {}
shareErrorClass(JsonLimitError, 'JsonLimitError');

/** Limits the nesting of arrays and objects. */
const requestDepthMax = 500;

const space = /[ \t\r\n]*/y;
// A number at the end of the text may be incomplete. The caller knows this from the returned position.
const numberPattern = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
// The characters that can follow a number, or replace it, when the text was cut inside the number.
const numberRest = /-|\.|[eE][+-]?/y;
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are just what a string must not hold
const plainCharacters = /[^"\\\u0000-\u001f]*/y;
// The limit of the repetitions bounds the stack of the regular expression.
// biome-ignore lint/suspicious/noControlCharactersInRegex: as above
const escapedCharacters = /(?:\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})[^"\\\u0000-\u001f]*){1,1000}/y;
const cutEscape = /\\(?:u[0-9a-fA-F]{0,3})?$/y;

/**
 * Reads the first value at or after `start`.
 * @param valuesMax limits the number of values, including those inside objects and arrays
 * @returns the value and the position after it; undefined when only white space is left.
 * @throws JsonError
 */
export function parseJson(
  text: string,
  start = 0,
  valuesMax = Number.POSITIVE_INFINITY,
): { readonly value: JsonValue; readonly end: number } | undefined {
  const parser = new Parser(text, start, { depthMax: requestDepthMax, valuesMax, allowsLoneSurrogates: false });
  parser.skipSpace();
  if (parser.position === text.length) return undefined;
  const value = parser.readValue(0);
  return { value, end: parser.position };
}

/**
 * Reads a text that holds exactly one value. The function accepts the same texts as `JSON.parse`, up to `depthMax`
 * levels of nesting.
 * @throws JsonError
 */
export function parseJsonDocument(text: string, depthMax: number): JsonValue {
  const parser = new Parser(text, 0, { depthMax, valuesMax: Number.POSITIVE_INFINITY, allowsLoneSurrogates: true });
  parser.skipSpace();
  const value = parser.readValue(0);
  parser.skipSpace();
  if (parser.position < text.length) throw parser.unexpected();
  return value;
}

interface ParserOptions {
  readonly depthMax: number;
  readonly valuesMax: number;
  readonly allowsLoneSurrogates: boolean;
}

class Parser {
  private readonly text: string;
  private readonly options: ParserOptions;
  position: number;
  private values = 0;

  constructor(text: string, position: number, options: ParserOptions) {
    this.text = text;
    this.options = options;
    this.position = position;
  }

  skipSpace(): void {
    if (this.text.charCodeAt(this.position) <= 0x20) this.skip(space);
  }

  readValue(depth: number): JsonValue {
    const { depthMax, valuesMax } = this.options;
    if (++this.values > valuesMax) throw new JsonLimitError(`more than ${valuesMax} values in the JSON input`);
    if (depth > depthMax) throw new JsonError(`nested deeper than ${depthMax}`);
    const first = this.text[this.position];
    switch (first) {
      case '{':
        return this.readObject(depth);
      case '[':
        return this.readArray(depth);
      case '"':
        return this.readString();
      case 't':
        return this.readWord('true', true);
      case 'f':
        return this.readWord('false', false);
      case 'n':
        return this.readWord('null', null);
      default:
        return this.readNumber();
    }
  }

  private readNumber(): JsonNumber {
    const number = this.match(numberPattern);
    const end = this.position;
    if (this.skip(numberRest) && this.position === this.text.length) throw this.unexpected();
    this.position = end;
    if (number === '') throw this.unexpected();
    return new JsonNumber(number);
  }

  /** Moves past a match, and returns whether there is one. Unlike `exec`, `test` allocates nothing. */
  private skip(pattern: RegExp): boolean {
    pattern.lastIndex = this.position;
    if (!pattern.test(this.text)) return false;
    this.position = pattern.lastIndex;
    return true;
  }

  private match(pattern: RegExp): string {
    const start = this.position;
    this.skip(pattern);
    return this.text.slice(start, this.position);
  }

  unexpected(): JsonError {
    if (this.position >= this.text.length) return new JsonError('unexpected end of JSON input', true);
    let line = 1;
    for (let i = 0; i < this.position; i++) if (this.text.charCodeAt(i) === 0x0a) line++;
    const place = `line ${line}, column ${this.position - this.text.slice(0, this.position).lastIndexOf('\n')}`;
    const character = String.fromCodePoint(this.text.codePointAt(this.position) as number);
    return new JsonError(`unexpected ${JSON.stringify(character)} at ${place} of the JSON input`);
  }

  private readWord<Value extends boolean | null>(word: string, value: Value): Value {
    const given = this.text.slice(this.position, this.position + word.length);
    if (given !== word) {
      if (word.startsWith(given)) this.position = this.text.length;
      throw this.unexpected();
    }
    this.position += word.length;
    return value;
  }

  /** Skips white space and reads one of `characters`. */
  private expect(characters: string): string {
    this.skipSpace();
    const character = this.text[this.position] ?? '';
    if (character === '' || !characters.includes(character)) throw this.unexpected();
    this.position++;
    return character;
  }

  private readArray(depth: number): JsonValue[] {
    const items: JsonValue[] = [];
    this.position++;
    this.skipSpace();
    if (this.text[this.position] === ']') {
      this.position++;
      return items;
    }
    do {
      this.skipSpace();
      items.push(this.readValue(depth + 1));
    } while (this.expect(',]') === ',');
    return items;
  }

  private readObject(depth: number): JsonObject {
    const members: [string, JsonValue][] = [];
    this.position++;
    this.skipSpace();
    if (this.text[this.position] === '}') {
      this.position++;
      return new JsonObject(members);
    }
    do {
      this.skipSpace();
      if (this.text[this.position] !== '"') throw this.unexpected();
      const name = this.readString();
      this.expect(':');
      this.skipSpace();
      members.push([name, this.readValue(depth + 1)]);
    } while (this.expect(',}') === ',');
    return new JsonObject(members);
  }

  private readString(): string {
    const start = this.position++;
    const plain = this.match(plainCharacters);
    const result = this.text[this.position] === '\\' ? this.readEscaped(start) : plain;
    if (this.text[this.position] !== '"') throw this.unexpected();
    this.position++;
    if (!this.options.allowsLoneSurrogates && /\p{Surrogate}/u.test(result))
      throw new JsonError('a lone surrogate in a JSON string');
    return result;
  }

  /** Moves to the quote that ends the string. The slow regular expression runs only to locate an error. */
  private readEscaped(start: number): string {
    const { text } = this;
    let end = this.position;
    while (end < text.length && text.charCodeAt(end) !== 0x22) end += text.charCodeAt(end) === 0x5c ? 2 : 1;
    try {
      const result = JSON.parse(text.slice(start, end + 1)) as string;
      this.position = end;
      return result;
    } catch {
      while (text[this.position] === '\\' && this.skip(escapedCharacters));
      this.skip(cutEscape);
      throw this.unexpected();
    }
  }
}
