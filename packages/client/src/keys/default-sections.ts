// A *section* is an inner object that the schema supplies as a default, outside of lists.
import { attempt } from '@quorate/base';
import { type Fields, fingerprint, hasFields, partAt } from './fingerprint.ts';
import { isTracedObject, type Origin, type Origins } from './origins.ts';
import { replaced } from './read-back.ts';

/** Returns the outermost sections that have other values in the result. */
export function findEditedSections(origins: Origins, parent: Origin, result: unknown): Origin[] {
  if (!isTracedObject(parent) || !hasFields(result)) return [];
  return [...parent.parts].flatMap(([name, part]) => {
    const after = partAt(result, [name]);
    // Another object has moved here.
    if ((origins.of(after) ?? part) !== part) return [];
    if (part.stored !== undefined) return findEditedSections(origins, part, after);
    return hasFields(part.value) && hasFields(after) && fingerprint(after) !== part.print ? part : [];
  });
}

/**
 * Returns the smallest stored form that reads as the section. An update applies its changes to that form, and so stores
 * no inner default or computed field. The result is undefined if the schema reads no such form.
 * @param value the section before the call
 */
export function storedFormOf(
  parse: (source: string) => unknown,
  stored: unknown,
  { path, print }: Origin,
  value: unknown,
): Fields | undefined {
  const reads = (form: unknown) =>
    attempt(() => fingerprint(partAt(parse(replaced(stored, [[path, form]])), path))) === print;
  // A schema that computes the section ignores what is stored there.
  if (reads([[]])) return undefined;
  if (reads({})) return {};
  if (!hasFields(value) || !reads(value)) return undefined;
  let form: Fields = JSON.parse(JSON.stringify(value));
  for (const name of Object.keys(form)) {
    const { [name]: _, ...rest } = form;
    if (reads(rest)) form = rest;
  }
  return form;
}
