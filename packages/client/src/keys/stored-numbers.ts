// Programs in other languages store numbers that JavaScript rounds or writes differently, such as long decimals and
// 1.0.
import { JsonNumber, JsonObject, type JsonValue, parseJsonDocument } from '@quorate/api';
import { InvalidValueError } from '../errors.ts';
import { type Fields, fieldOf, hasFields, isSame } from './fingerprint.ts';
import { isBigintText, numberText, parseJson } from './json-text.ts';

/** Returns the numbers of valid JSON, as they are written. Bigints keep their digits by themselves. */
const numbersOf = (source: string): string[] =>
  source
    .replace(/\\./g, '')
    .replace(/"[^"]*"/g, '')
    .match(/-?\d[\d.eE+-]*/g)
    ?.filter((text) => !isBigintText(text)) ?? [];
const isRewritten = (text: string): boolean => numberText(Number(text)) !== text;

/** Returns the significant digits of a number. */
const digitsOf = (text: string): string => /[1-9](\d*[1-9])?/.exec(text.replace(/e.*|\./gi, ''))?.[0] ?? '';

/** Some libraries write each fraction with 17 digits, which say no more than the shortest form. */
function isRounded(text: string): boolean {
  const value = Number(text);
  return ![String(value), value.toPrecision(17)].map(digitsOf).includes(digitsOf(text));
}

/** A program does not compute a stored number of this many digits by chance, so an equal one is a copy. */
const copiedDigitsMin = 10;

const doubt = (one: string, other: unknown) =>
  new InvalidValueError(`update cannot tell ${one} from ${other}; change this value with the codec \`text\``);

/** Finds how each field spells its exact numbers, so that `1.0` stays when an item moves. */
function findSpellings(part: JsonValue, column: string, found: Map<string, string>): Map<string, string> {
  if (part instanceof JsonNumber && !isBigintText(part.text) && !isRounded(part.text))
    found.set(`${column} ${Number(part.text)}`, part.text);
  else if (Array.isArray(part)) for (const item of part) findSpellings(item, column, found);
  else if (part instanceof JsonObject)
    for (const [name, field] of part.members) findSpellings(field, `${column}.${name}`, found);
  return found;
}

/**
 * Returns the changed JSON, in which each unchanged number has its stored text.
 * @throws InvalidValueError if a number of the result may stand for a rounded number, but also for another one
 */
export function keepNumbers(storedSource: string, changedSource: string): string {
  const numbers = numbersOf(storedSource);
  if (!numbers.some(isRewritten)) return changedSource;
  const document = parseJsonDocument(storedSource, Infinity);
  const spellings = findSpellings(document, '', new Map());
  const texts = Map.groupBy(new Set(numbers), Number);
  /** The rounded numbers that are still in their place, and those that a new short number equals. */
  const [kept, equalled] = [new Set<string>(), new Set<string>()];

  /** @param inPlace the stored text in this place, if it has the same value */
  function writeNumber(value: number, inPlace: string | undefined, mayHaveShifted: boolean): string {
    const equals = texts.get(value) ?? [];
    const rounded = equals.find(isRounded);
    if (rounded === undefined) return inPlace ?? numberText(value);
    const isCopy = digitsOf(String(value)).length >= copiedDigitsMin;
    const isCommon = !isCopy && Math.abs(value) <= Number.MAX_SAFE_INTEGER;
    const rival = equals.find(
      (text) => digitsOf(text) !== digitsOf(rounded) && (!isCommon || mayHaveShifted || isRounded(text)),
    );
    if (rival !== undefined) throw doubt(rounded, rival);
    if (inPlace !== undefined) kept.add(inPlace);
    else if (isCommon) equalled.add(rounded);
    else if (!isCopy) throw doubt(rounded, value);
    return inPlace ?? (isCopy ? rounded : numberText(value));
  }

  /** @param column the path without the indexes of arrays */
  function write(
    stored: JsonValue | undefined,
    before: unknown,
    after: unknown,
    column: string,
    mayHaveShifted: boolean,
  ): string {
    if (typeof after === 'number') {
      const isInPlace = stored instanceof JsonNumber && before === after;
      return writeNumber(after, isInPlace ? stored.text : spellings.get(`${column} ${after}`), mayHaveShifted);
    }
    if (typeof after === 'bigint') return String(after);
    if (Array.isArray(after)) {
      const [items, old] = Array.isArray(stored) ? [stored, before as unknown[]] : [[], []];
      const isChanged = mayHaveShifted || !isSame(old, after);
      return `[${after.map((item, i) => write(items[i], old[i], item, column, isChanged))}]`;
    }
    if (!hasFields(after)) return JSON.stringify(after);
    const [members, old] = stored instanceof JsonObject ? [new Map(stored.members), before as Fields] : [undefined, {}];
    const field = (name: string) =>
      `${JSON.stringify(name)}:${write(members?.get(name), fieldOf(old, name), after[name], `${column}.${name}`, mayHaveShifted)}`;
    return `{${Object.keys(after).map(field)}}`;
  }

  const result = write(document, parseJson(storedSource), parseJson(changedSource), '', false);
  for (const text of equalled) if (!kept.has(text)) throw doubt(text, Number(text));
  return result;
}
