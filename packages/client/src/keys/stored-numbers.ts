// Programs in other languages store numbers that JavaScript rounds or writes differently, such as 64-bit ids and 1.0.
import { JsonNumber, JsonObject, type JsonValue, parseJsonDocument } from '@quorate/api';
import { groupBy } from '@quorate/base';
import { InvalidValueError } from '../errors.ts';
import { type Fields, fieldOf, hasFields } from './fingerprint.ts';
import { matchItems } from './match-items.ts';

/** Returns the numbers of valid JSON, as they are written. */
const numbersOf = (source: string): string[] =>
  source
    .replace(/\\./g, '')
    .replace(/"[^"]*"/g, '')
    .match(/-?\d[\d.eE+-]*/g) ?? [];
const isRewritten = (text: string): boolean => String(Number(text)) !== text;
const isLongInteger = (text: string): boolean => /^-?\d{16,}$/.test(text);

export const hasRoundedInteger = (source: string): boolean =>
  /\d{16}/.test(source) && numbersOf(source).some((text) => isLongInteger(text) && isRewritten(text));

/**
 * Returns the changed JSON, in which each unchanged number has its stored text.
 * @throws InvalidValueError if two stored integers read as the same number, because the change may have exchanged them
 */
export function keepNumbers(storedSource: string, changedSource: string): string {
  const numbers = numbersOf(storedSource);
  if (!numbers.some(isRewritten)) return changedSource;
  /** A rounded number also keeps its digits if it moves. */
  const longTexts = groupBy(new Set(numbers.filter((text) => text.length >= 16)), Number);
  for (const texts of longTexts.values()) {
    const [one, other] = texts.filter(isLongInteger);
    if (other !== undefined)
      throw new InvalidValueError(`update cannot tell ${one} from ${other}; change this value with the codec \`text\``);
  }

  function write(stored: JsonValue | undefined, before: unknown, after: unknown): string {
    if (typeof after === 'number')
      return stored instanceof JsonNumber && before === after
        ? stored.text
        : (longTexts.get(after)?.[0] ?? String(after));
    if (Array.isArray(after)) {
      const [items, old] = Array.isArray(stored) ? [stored, before as unknown[]] : [[], []];
      return `[${matchItems(old, after).map((source = -1, i) => write(items[source], old[source], after[i]))}]`;
    }
    if (!hasFields(after)) return JSON.stringify(after);
    const [members, old] = stored instanceof JsonObject ? [new Map(stored.members), before as Fields] : [undefined, {}];
    const field = (name: string) =>
      `${JSON.stringify(name)}:${write(members?.get(name), fieldOf(old, name), after[name])}`;
    return `{${Object.keys(after).map(field)}}`;
  }

  return write(parseJsonDocument(storedSource, Infinity), JSON.parse(storedSource), JSON.parse(changedSource));
}
