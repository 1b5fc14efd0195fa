// Applies the result of an update's function to the stored form.
import { InvalidValueError } from '../errors.ts';
import { type Fields, fieldOf, fingerprint, hasFields, namesOf, type Path } from './fingerprint.ts';
import { type Origin, withParts } from './origins.ts';

export const advice = '; use a loose schema that converts no values, or updateStored';
export const refusal = (path: Path, problem: string): InvalidValueError =>
  new InvalidValueError(`update stores nothing, because ${path.join('.') || 'the value'} ${problem}${advice}`);

/** Returns the value to store. It lacks the unchanged fields that the schema had supplied, which `omitted` lists. */
export function merge(root: Origin, result: unknown): { form: unknown; omitted: Path[] } {
  const all = withParts(root);
  const byIdentity = new Map(all.filter(({ value }) => Object(value) === value).map((one) => [one.value, one]));
  const [used, omitted, changes] = [new Set<Origin>(), [] as Path[], new Set<string>()];
  let hasNewObject = false;

  /** @param inPlace the part that had this field name, or an equal item */
  function formOf(value: unknown, inPlace: Origin | undefined, path: Path): unknown {
    const origin = inPlace?.value === value ? inPlace : (byIdentity.get(value) ?? inPlace);
    const isAlike = Array.isArray(origin?.value) ? Array.isArray(value) : hasFields(value);
    const old = isAlike && origin?.parts !== undefined ? origin : undefined;
    const isKept = origin?.print === fingerprint(value) && (old === undefined || typeof old.stored !== 'object');
    // An object that is in two places may stand for an object that is gone.
    hasNewObject ||= !isKept && hasFields(value) && (old === undefined || used.has(old));
    if (isKept || old !== undefined) used.add(origin as Origin);
    else if (origin?.hidesData && Object(value) === value)
      throw refusal(path, 'has hidden data that the change would lose');
    if (isKept) return origin.stored;
    if (!Array.isArray(value)) return hasFields(value) ? formOfObject(value, old, path) : value;
    const olds = matchItems(value, [...(old?.parts?.values() ?? [])], path);
    const forms = Array.from(value, (item, i) => formOf(item, olds[i], [...path, String(i)]));
    return forms.map((form, i) => (form === undefined ? value[i] : form));
  }

  function formOfObject(value: Fields, old: Origin | undefined, path: Path): Fields {
    const [names, parts] = [namesOf(value), old?.parts ?? new Map<string, Origin>()];
    const form: Fields = Object.create(null);
    const keepsOrder = parts.keys().every((name, i) => name === names[i]);
    for (const name of new Set([...(keepsOrder ? [] : names), ...namesOf(old?.stored), ...names])) {
      const [field, part] = [fieldOf(value, name), parts.get(name)];
      if (field === undefined) form[name] = part === undefined ? fieldOf(old?.stored, name) : undefined;
      else form[name] = formOf(field, part, [...path, name]);
      if (field !== undefined && form[name] === undefined) omitted.push([...path, name]);
      if (part?.print !== fingerprint(field)) changes.add(name + fingerprint(field));
    }
    return form;
  }

  const form = formOf(result, root, []);
  // An object that has taken a value from the gone object may be its copy, under another name.
  const isCopied = ({ parts = new Map() }: Origin) => [...parts].some(([name, { print }]) => changes.has(name + print));
  const lost = all.find((one) => one.hidesData && !used.has(one) && (hasNewObject || isCopied(one)));
  if (lost !== undefined) throw refusal(lost.path, 'has hidden data and is gone, and a new object may be its copy');
  return { form: form === undefined ? result : form, omitted };
}

/** Finds the old item for each item: the same object, or else an equal item. */
function matchItems(items: readonly unknown[], olds: readonly Origin[], path: Path): (Origin | undefined)[] {
  const objects = new Set(items.filter((item) => Object(item) === item));
  const kept = new Map(olds.filter(({ value }) => objects.has(value)).map((one) => [one.value, one]));
  const free = Map.groupBy(olds.filter(({ value }) => !kept.has(value)).reverse(), ({ print }) => print);
  const matches = items.map((item) => kept.get(item) ?? free.get(fingerprint(item))?.pop());
  const found = matches.filter((one) => one !== undefined);
  // Copies that have changed places look the same as items that have exchanged their values.
  const isReordered = found.some((one, i) => Number(one.path.at(-1)) < Number(found[i - 1]?.path.at(-1)));
  const hides = (one: Origin) => withParts(one).some(({ hidesData }) => hidesData);
  // A changed copy of a gone item may equal another item by chance.
  const isAnyGone = free.values().some((gone) => gone.some(hides));
  const goneForms = new Map<string, Set<string>>();
  for (const [print, gone] of free) goneForms.set(print, new Set(gone.map(({ stored }) => fingerprint(stored))));
  const hasGoneTwin = ({ print, stored }: Origin): boolean => {
    const forms = goneForms.get(print) ?? new Set();
    return forms.size > 1 || (forms.size === 1 && !forms.has(fingerprint(stored)));
  };
  const isInDoubt = (copy: Origin) =>
    (isReordered && hides(copy)) || (isAnyGone && copy.parts !== undefined) || hasGoneTwin(copy);
  if (!found.some((one) => !kept.has(one.value) && isInDoubt(one))) return matches;
  throw refusal(path, 'has items with hidden data, and their copies do not show which item is which');
}
