import { fingerprint, hasFields } from './fingerprint.ts';

const fieldPrints = (item: unknown): string[] =>
  hasFields(item) ? Object.entries(item).map(([name, value]) => fingerprint([name, value])) : [];

/** Groups the indexes of the items by their texts. The lowest index is the last of its group. */
function indexesByText(texts: readonly (readonly string[])[]): Map<string, number[]> {
  const groups = new Map<string, number[]>();
  for (let index = texts.length - 1; index >= 0; index--) {
    for (const text of texts[index] ?? []) (groups.get(text) ?? groups.set(text, []).get(text))?.push(index);
  }
  return groups;
}

/**
 * Returns, for each item of a changed array, the index of the item that it comes from, or undefined for a new item.
 * @param certain the indexes that the caller knows
 */
export function matchItems(
  before: readonly unknown[],
  after: readonly unknown[],
  certain: readonly (number | undefined)[] = [],
): (number | undefined)[] {
  const sources = Array.from(after, (_, index) => certain[index]);
  const taken = new Set(certain);
  const match = (find: (index: number) => number | undefined): void => {
    for (const [index, known] of sources.entries()) {
      const source = known === undefined ? find(index) : undefined;
      if (source === undefined || taken.has(source)) continue;
      sources[index] = source;
      taken.add(source);
    }
  };
  const [oldPrints, newPrints] = [Array.from(before, fingerprint), Array.from(after, fingerprint)];
  const isSameLength = before.length === after.length;
  if (isSameLength) match((index) => (oldPrints[index] === newPrints[index] ? index : undefined));
  const equalItems = indexesByText(oldPrints.map((print, index) => (taken.has(index) ? [] : [print])));
  match((index) => equalItems.get(newPrints[index] as string)?.pop());

  // An edited item keeps half of its fields, and one of these fields identifies the item, as a name does.
  const oldFields = before.map(fieldPrints);
  const owners = indexesByText(oldFields);
  match((index) => {
    const fields = new Set(fieldPrints(after[index]));
    const candidates = [...fields].map((field) => owners.get(field) ?? []).filter(({ length }) => length === 1);
    return candidates.flat().find((source) => {
      const old = oldFields[source] ?? [];
      return !taken.has(source) && 2 * old.filter((field) => fields.has(field)).length >= old.length;
    });
  });
  if (isSameLength) match((index) => index);
  return sources;
}
