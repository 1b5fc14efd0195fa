// Programs in other languages store numbers that JavaScript rounds or writes differently, such as 64-bit ids and 1.0.
import { JsonNumber, JsonObject, type JsonValue, parseJsonDocument } from '@quorate/api';
import { groupBy } from '@quorate/base';
import { InvalidValueError } from '../errors.ts';
import { type Fields, fieldOf, fingerprint, hasFields } from './fingerprint.ts';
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
 * @throws InvalidValueError if a rounded integer has moved, and may stand for several stored ones
 */
export function keepNumbers(storedSource: string, changedSource: string): string {
  const numbers = numbersOf(storedSource);
  if (!numbers.some(isRewritten)) return changedSource;
  const longIntegers = groupBy([...new Set(numbers.filter(isLongInteger))], Number);

  function writeMoved(value: number): string {
    const [text = String(value), other] = longIntegers.get(value) ?? [];
    if (other === undefined) return text;
    throw new InvalidValueError(`update cannot tell ${text} from ${other}; change this value with the codec \`text\``);
  }

  function write(stored: JsonValue | undefined, before: unknown, after: unknown): string {
    if (typeof after === 'number')
      return stored instanceof JsonNumber && before === after ? stored.text : writeMoved(after);
    if (Array.isArray(after)) {
      const [items, old] = Array.isArray(stored) ? [stored, before as unknown[]] : [[], []];
      return `[${certainSources(old, after).map((source, i) => write(items[source], old[source], after[i]))}]`;
    }
    if (!hasFields(after)) return JSON.stringify(after);
    const [members, old] = stored instanceof JsonObject ? [new Map(stored.members), before as Fields] : [undefined, {}];
    const field = (name: string) =>
      `${JSON.stringify(name)}:${write(members?.get(name), fieldOf(old, name), after[name])}`;
    return `{${Object.keys(after).map(field)}}`;
  }

  return write(parseJsonDocument(storedSource, Infinity), JSON.parse(storedSource), JSON.parse(changedSource));
}

/**
 * Returns the former index of each item, or -1. If items look equal and their number has changed, nobody can tell which
 * ones have stayed.
 */
function certainSources(before: readonly unknown[], after: readonly unknown[]): number[] {
  const [oldGroups, newGroups] = [groupBy(before, fingerprint), groupBy(after, fingerprint)];
  return matchItems(before, after).map((source = -1) => {
    const print = fingerprint(before[source]);
    const count = oldGroups.get(print)?.length;
    return count === 1 || count === newGroups.get(print)?.length ? source : -1;
  });
}
