// A *section* is an inner object or list that the schema supplies as a default, outside of lists.
import { attempt } from '@quorate/base';
import { fingerprint, hasFields, isContainer, partAt } from './fingerprint.ts';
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
    return isContainer(part.value) && isContainer(after) && fingerprint(after) !== part.print ? part : [];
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
): unknown {
  const reads = (form: unknown) =>
    attempt(() => fingerprint(partAt(parse(replaced(stored, [[path, form]])), path))) === print;
  // A schema that computes the section ignores what is stored there. Some libraries take a list for an object.
  if (reads([[]]) && reads(0)) return undefined;
  if (hasFields(value) && reads({})) return {};
  if (!reads(value)) return undefined;
  const form: unknown = JSON.parse(JSON.stringify(value));
  const dropFields = (part: unknown) => {
    if (!isContainer(part)) return;
    for (const [name, field] of Object.entries(part)) {
      const isNeeded = Array.isArray(part) || !reads(JSON.parse(JSON.stringify(form, without(part, name))));
      if (isNeeded) dropFields(field);
      else Reflect.deleteProperty(part, name);
    }
  };
  dropFields(form);
  return form;
}

/** Returns a replacer for `JSON.stringify` that leaves out one field of one object. */
const without = (object: object, name: string) =>
  function (this: unknown, key: string, value: unknown): unknown {
    return this === object && key === name ? undefined : value;
  };
