import { groupBy } from '@quorate/base';
import { columnOf, type Fields, fingerprint, isSame, type Path } from './fingerprint.ts';
import { hasPart, idOf, isTracedObject, namesOf, type Origin } from './origins.ts';

export const isSupplied = (part: Origin): boolean =>
  !part.hidesData && !part.isUnstable && !hasPart(part, isTracedObject) && fingerprint(part.stored) !== part.print;
const parentOf = (path: Path): Path => path.slice(0, -1);
const keyOf = (fieldPath: Path, print: string): string => `${fieldPath.length} ${fieldPath.at(-1)} ${print}`;
const kindOf = (fieldPath: Path): string => columnOf(fieldPath.slice(0, -2));

/** The fields of gone objects that have the same depth, name and value. */
interface EqualFields {
  /** The key is the id of the object's path. */
  readonly byObject: ReadonlyMap<string, Origin>;
  /** One of the fields that the schema has supplied, for each kind of place. */
  readonly supplied: ReadonlyMap<string, Origin>;
  readonly haveSameForm: boolean;
}

/**
 * Knows the *supplied* fields of the objects that have left their places: defaults, computed fields, and texts that the
 * schema has only normalized. A copy of such an object must not store them, but a new object must.
 */
export class SuppliedFields {
  private readonly fields = new Map<string, EqualFields>();

  constructor(gone: readonly Origin[]) {
    const parts = gone.flatMap((one) => [...one.parts.values()]);
    if (!parts.some(isSupplied)) return;
    for (const [key, equal] of groupBy(parts, ({ path, print }) => keyOf(path, print)))
      this.fields.set(key, {
        byObject: new Map(equal.map((part) => [idOf(parentOf(part.path)), part])),
        supplied: new Map(equal.filter(isSupplied).map((part) => [kindOf(part.path), part])),
        haveSameForm: equal.every(({ stored }) => isSame(stored, equal[0]?.stored)),
      });
  }

  /** Tells whether a new object has a supplied value that may come from an object in another place. */
  isInDoubt(value: Fields, path: Path): boolean {
    if (this.fields.size === 0) return false;
    const here = idOf(path);
    const known = namesOf(value).flatMap((name) => this.find([...path, name], value[name]) ?? []);
    const unique = known.filter(({ byObject }) => byObject.size === 1);
    const mayHaveMoved = unique.some(({ byObject }) => !byObject.has(here));
    return known.some(
      ({ byObject, supplied, haveSameForm }) =>
        supplied.size > 0 && (mayHaveMoved || !byObject.has(here) || (!haveSameForm && unique.length === 0)),
    );
  }

  /** Returns the supplied field that had this path and this value. */
  inPlace(path: Path, value: unknown): Origin | undefined {
    const part = this.find(path, value)?.byObject.get(idOf(parentOf(path)));
    return part && isSupplied(part) ? part : undefined;
  }

  /** Does the same, but also accepts a field of another item or entry. */
  nearby(path: Path, value: unknown): Origin | undefined {
    const equal = this.find(path, value);
    return equal?.byObject.has(idOf(parentOf(path))) ? this.inPlace(path, value) : equal?.supplied.get(kindOf(path));
  }

  private find(path: Path, value: unknown): EqualFields | undefined {
    return this.fields.size === 0 ? undefined : this.fields.get(keyOf(path, fingerprint(value)));
  }
}
