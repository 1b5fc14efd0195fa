import { fieldOf } from './fingerprint.ts';

const editable = { enumerable: true, writable: true, configurable: true };

/**
 * Copies the output of a schema, because a default may be one object for all reads. A part that is stored as a text,
 * a number or a boolean keeps its identity: the schema may have looked it up among the program's constants.
 */
export function unshared(output: unknown, stored: unknown, copies = new Map<unknown, unknown>()): unknown {
  const isLookedUp = stored !== undefined && typeof stored !== 'object';
  if (typeof output !== 'object' || output === null || isLookedUp) return output;
  if (copies.has(output)) return copies.get(output);
  const prototype: unknown = Object.getPrototypeOf(output);
  if (prototype === Date.prototype) return structuredClone(output);
  if (prototype === Set.prototype) return new Set(output as Set<unknown>);
  if (prototype === Map.prototype)
    return new Map(
      Array.from(output as Map<string, unknown>, ([name, part]) => [
        name,
        unshared(part, fieldOf(stored, name), copies),
      ]),
    );
  if (prototype !== Object.prototype && prototype !== Array.prototype && prototype !== null) return output;
  const copy: object = Array.isArray(output) ? [] : Object.create(prototype);
  copies.set(output, copy);
  const fields: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(output);
  for (const [name, field] of Object.entries(fields))
    if (field.enumerable && 'value' in field)
      fields[name] = { ...editable, value: unshared(field.value, fieldOf(stored, name), copies) };
  if (Array.isArray(output)) fields.length = { value: output.length };
  return Object.defineProperties(copy, fields);
}
