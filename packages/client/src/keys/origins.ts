import { hasToJson, typeOf } from '@quorate/base';
import { type Fields, fieldOf, fingerprint, hasFields, isContainer, isSame, type Path } from './fingerprint.ts';
import { isConverted, isRespelled, storedItemsOf } from './stored-form.ts';

/** A part of the value that the function of an update gets, with its stored form. */
export interface Origin {
  readonly path: Path;
  /** See {@link slotIn}. */
  readonly slot: string;
  readonly value: unknown;
  /** The fingerprint of the value before the call. */
  readonly print: string;
  /** The same for the fields that `toJSON` of an instance hides. */
  readonly innerPrint: string;
  /** It is undefined if the schema has supplied the part, as a default or by a computation. */
  readonly stored: unknown;
  readonly parts: ReadonlyMap<string, Origin>;
  /** Each of the parts has a known stored form. */
  readonly isTraced: boolean;
  /**
   * The part has unknown fields, or values that the schema converts. Those of the traced objects within it do not
   * count.
   */
  readonly hidesData: boolean;
  /** The schema supplies another value at each read, such as a random id. */
  readonly isUnstable: boolean;
}

export const idOf = (path: Path): string => JSON.stringify(path);
/** Returns the *slot* of a part: its path without the indexes of lists. All items of a list have the same slot. */
export const slotIn = (parentSlot: string, parent: unknown, name: string): string =>
  `${parentSlot}${Array.isArray(parent) ? '[]' : JSON.stringify(name)}`;
export const isItem = ({ slot }: Origin): boolean => slot.endsWith('[]');
export const namesOf = (value: Fields): string[] => Object.keys(value).filter((name) => value[name] !== undefined);
export const isPlain = (one: object): boolean => !Object.getPrototypeOf(Object.getPrototypeOf(one) ?? Object.prototype);
export const isTracedObject = ({ isTraced, value }: Origin): boolean => isTraced && !Array.isArray(value);
export const hasPart = (origin: Origin, matches: (part: Origin) => boolean): boolean =>
  matches(origin) || [...origin.parts.values()].some((part) => hasPart(part, matches));
export const innerPrintOf = (value: unknown): string =>
  typeOf(value) === 'Object' && hasToJson(value as object)
    ? fingerprint({ ...(value as object), toJSON: undefined })
    : '';

/** Copies the plain objects and lists of an output, because a schema may freeze them, or use one in several places. */
function copyOf(value: unknown): unknown {
  if (Array.isArray(value) && Object.getPrototypeOf(value) === Array.prototype) return value.map(copyOf);
  // A copy of an instance would lack its private fields.
  if (!hasFields(value) || !isPlain(value)) return value;
  const copy = Object.create(Object.getPrototypeOf(value));
  for (const key of Reflect.ownKeys(value)) {
    const enumerable = Object.prototype.propertyIsEnumerable.call(value, key);
    const field = Reflect.get(value, key);
    const part = enumerable ? copyOf(field) : field;
    Object.defineProperty(copy, key, { value: part, enumerable, writable: true, configurable: true });
  }
  return copy;
}

/** The value of one call of the function. It knows each object of the value by its identity. */
export class Origins {
  readonly root: Origin;
  /** The objects whose stored form is known, without the root. */
  readonly objects = new Map<string, Origin>();
  private readonly byValue = new Map<unknown, Origin>();

  /** @param earlier the output of an earlier read of the same stored value */
  constructor(stored: unknown, output: unknown, earlier: unknown) {
    this.root = this.trace(stored, copyOf(output), earlier, [], '');
  }

  of(value: unknown): Origin | undefined {
    return this.byValue.get(value);
  }

  /** Treats a part that the schema has supplied as if it had this stored form, which must read as that part. */
  adopt(origin: Origin, form: unknown): void {
    const isTraced = isContainer(form) && isContainer(origin.value);
    Object.assign(origin, { stored: form, isTraced });
    if (isTraced) for (const [name, part] of origin.parts) this.adopt(part, fieldOf(form, name));
    if (isTracedObject(origin)) this.objects.set(idOf(origin.path), origin);
  }

  /** Tells whether the function has left a part alone that has no traced parts. */
  isUnchanged(origin: Origin, after: unknown): boolean {
    if (origin.print !== fingerprint(after) || origin.innerPrint !== innerPrintOf(after)) return false;
    if (typeof after !== 'object' || after === null) return true;
    // Objects that look equal may have changed their places.
    if (isContainer(after))
      return (
        (this.of(after) ?? origin) === origin &&
        [...origin.parts].every(([name, part]) => this.isUnchanged(part, fieldOf(after, name)))
      );
    // The fingerprint of some instances is only their type.
    return after === origin.value || origin.print !== typeOf(after);
  }

  private trace(stored: unknown, value: unknown, earlier: unknown, path: Path, slot: string): Origin {
    const forms = Array.isArray(value) ? storedItemsOf(stored, value) : hasFields(stored) && hasFields(value) && stored;
    const parts = new Map<string, Origin>();
    for (const name of isContainer(value) ? namesOf(value) : []) {
      const [form, part, other] = [forms || {}, value, Object(earlier)].map((one) => fieldOf(one as Fields, name));
      parts.set(name, this.trace(form, part, other, [...path, name], slotIn(slot, value, name)));
    }
    const isHidden = (part?: Origin) => part === undefined || (part.hidesData && !isTracedObject(part));
    const hidesData = forms
      ? Object.keys(forms).some((name) => isHidden(parts.get(name)))
      : isConverted(stored, value) && !isRespelled(stored, value);
    const isUnstable = stored === undefined && !isSame(value, earlier);
    const [print, innerPrint] = [fingerprint(value), innerPrintOf(value)];
    const isTraced = Boolean(forms);
    const origin = { path, slot, value, print, innerPrint, stored, parts, isTraced, hidesData, isUnstable };
    if (isContainer(value)) this.byValue.set(value, origin);
    if (path.length > 0 && isTracedObject(origin)) this.objects.set(idOf(path), origin);
    return origin;
  }
}
