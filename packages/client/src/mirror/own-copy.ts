import type { KeyValue } from '../keys/key-value.ts';
import type { KeyEvent } from '../watch/key-event.ts';
import { withJson } from '../with-json.ts';

type Fields = Record<string, unknown>;

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** Returns an entry whose value one reader may change. Entries with text or an invalid value need no copy. */
export function copyEntry<Value>(entry: KeyValue<Value>): KeyValue<Value> {
  let value: Value;
  try {
    value = entry.value;
  } catch {
    return entry;
  }
  const { keyBytes } = entry;
  if (keyBytes !== undefined) return withJson({ ...entry, value: copyValue(value), keyBytes: keyBytes.slice() });
  if (!isObject(value)) return entry;
  // V8 copies an object with the getter of `withJson` slowly.
  const { key, createRevision, modRevision, version, lease } = entry;
  return withJson({ key, value: copyValue(value), createRevision, modRevision, version, lease });
}

/** Returns a change whose entries one subscriber may change. */
export function copyChange<Value>(change: KeyEvent<Value>): KeyEvent<Value> {
  const { current, previous, keyBytes } = change;
  return {
    ...change,
    current: current && copyEntry(current),
    previous: previous && copyEntry(previous),
    ...(keyBytes && { keyBytes: keyBytes.slice() }),
  } as KeyEvent<Value>;
}

/**
 * Copies a value deeply, with its cycles. `structuredClone` is slower, rejects functions, and turns the instances of
 * the program's classes into plain objects.
 */
function copyValue<Value>(value: Value): Value {
  const copies = new Map<object, object>();
  const copyOf = (part: unknown): unknown => {
    if (!isObject(part)) return part;
    const copy = copies.get(part) ?? shallowCopy(part);
    if (copy !== part) copies.set(part, copy);
    return copy;
  };
  const root = copyOf(value);
  // The loop also visits the copies that it adds, so that no depth overflows the stack.
  for (const [original, copy] of copies) {
    replaceParts(copy, copyOf);
    if (Object.isFrozen(original)) Object.freeze(copy);
  }
  return root as Value;
}

/** Returns an instance of any other class itself, because it may have private state. */
function shallowCopy(part: object): object {
  switch (Object.getPrototypeOf(part)) {
    case Object.prototype:
      return { ...part };
    case Array.prototype:
      return (part as unknown[]).slice();
    case null:
      return Object.assign(Object.create(null), part);
    case Map.prototype:
      return new Map(part as Map<unknown, unknown>);
    case Set.prototype:
      return new Set(part as Set<unknown>);
    case Date.prototype:
      return new Date((part as Date).getTime());
    default:
      // The method `slice` of a Buffer does not copy.
      return ArrayBuffer.isView(part) && 'length' in part ? Uint8Array.prototype.slice.call(part) : part;
  }
}

function replaceParts(copy: object, copyOf: (part: unknown) => unknown): void {
  if (Array.isArray(copy)) {
    for (let i = 0; i < copy.length; i++) if (isObject(copy[i])) copy[i] = copyOf(copy[i]);
  } else if (copy instanceof Map) {
    for (const [key, part] of copy) copy.set(key, copyOf(part));
  } else if (copy instanceof Set) {
    const parts = [...copy];
    copy.clear();
    for (const part of parts) copy.add(copyOf(part));
  } else if (!ArrayBuffer.isView(copy)) {
    const fields = copy as Fields;
    for (const name of Object.keys(fields)) if (isObject(fields[name])) fields[name] = copyOf(fields[name]);
  }
}
