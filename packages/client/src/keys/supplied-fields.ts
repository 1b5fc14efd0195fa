import { groupBy } from '@quorate/base';
import { type Fields, fingerprint, type Path } from './fingerprint.ts';
import { hasPart, idOf, isTracedObject, namesOf, type Origin } from './origins.ts';

/** An inner object of the result that the function has not got. */
export interface NewObject {
  readonly value: Fields;
  readonly path: Path;
  readonly slot: string;
  readonly print: string;
}

/** The supplied field that a field of a new object repeats. */
export interface Repeated {
  readonly former: Origin;
  readonly field: Origin;
  /** The new object is evidently the next version of the former one. */
  readonly isSuccessor: boolean;
}

/** The former objects that have the same value in the same field. */
interface Group {
  /** The schema has supplied the field to these objects. The key is the id of their path. */
  readonly supplied: ReadonlyMap<string, Origin>;
  /** These are all fields of those objects, and all fields of the objects that store the value. */
  readonly suppliedKeys: ReadonlySet<string>;
  readonly storedKeys: ReadonlySet<string>;
}

const isSupplied = (part: Origin): boolean =>
  !part.hidesData && !part.isUnstable && !hasPart(part, isTracedObject) && fingerprint(part.stored) !== part.print;
const keyOf = (name: string, print: string): string => `${name} ${print}`;
const keysOf = ({ parts }: Origin): string[] => [...parts].map(([name, { print }]) => keyOf(name, print));

/**
 * Knows the *supplied* fields of the objects that have left their slots: defaults, computed fields, and texts that the
 * schema has only normalized. A new object that repeats such a field may have it from a spread, and does not store it.
 */
export class SuppliedFields {
  private readonly groups = new Map<string, Group>();
  private readonly keptSlots: ReadonlySet<string>;
  private readonly marked: ReadonlySet<string>;

  /**
   * @param keptSlots the slots that still have one of their objects
   * @param marked the ids of the objects whose spreads the marks would have shown
   */
  constructor(formers: readonly Origin[], keptSlots: ReadonlySet<string>, marked: ReadonlySet<string>) {
    this.marked = marked;
    this.keptSlots = keptSlots;
    const fields = formers.flatMap((former) => [...former.parts].map(([name, field]) => ({ former, name, field })));
    for (const [key, equal] of groupBy(fields, ({ name, field }) => keyOf(name, field.print))) {
      const sides = groupBy(equal, ({ field }) => isSupplied(field));
      const [supplied = [], stored = []] = [true, false].map((side) => sides.get(side)?.map(({ former }) => former));
      if (supplied.length > 0)
        this.groups.set(key, {
          supplied: new Map(supplied.map((former) => [idOf(former.path), former])),
          suppliedKeys: new Set(stored.length > 0 ? supplied.flatMap(keysOf) : []),
          storedKeys: new Set(stored.flatMap(keysOf)),
        });
    }
  }

  /** Returns the fields of a new object that it does not store, by their names. */
  repeatedBy(object: NewObject): Map<string, Repeated> {
    const repeated = new Map<string, Repeated>();
    if (this.groups.size === 0) return repeated;
    const keys = new Map(namesOf(object.value).map((name) => [keyOf(name, fingerprint(object.value[name])), name]));
    const hasOnly = (these: ReadonlySet<string>, others: ReadonlySet<string>) =>
      [...keys.keys()].some((key) => these.has(key) && !others.has(key));
    for (const [key, name] of keys) {
      const group = this.groups.get(key);
      if (group === undefined) continue;
      const { supplied, suppliedKeys, storedKeys } = group;
      // If other objects have stored the same value, only the remaining fields tell which kind the new one continues.
      const mayBeStored = hasOnly(storedKeys, suppliedKeys);
      const mayBeSupplied = storedKeys.size === 0 || hasOnly(suppliedKeys, storedKeys);
      if (mayBeStored && !mayBeSupplied) continue;
      const former = supplied.get(idOf(object.path)) ?? (supplied.values().next().value as Origin);
      const isSuccessor = mayBeSupplied && !mayBeStored && this.isSuccessor(object, keys, former);
      repeated.set(name, { former, field: former.parts.get(name) as Origin, isSuccessor });
    }
    return repeated;
  }

  /** Outside of lists, a successor has the path of the former object. In a list, it must also be like that object. */
  private isSuccessor({ path, slot }: NewObject, keys: ReadonlyMap<string, string>, former: Origin): boolean {
    if (slot !== former.slot || former.hidesData || this.marked.has(idOf(former.path))) return false;
    if (!slot.includes('[]')) return true;
    const stored = [...former.parts].filter(([, part]) => part.stored !== undefined);
    const changes = stored.filter(([name, { print }]) => !keys.has(keyOf(name, print))).length;
    const keepsField = changes < stored.length;
    if (idOf(path) === idOf(former.path)) return keepsField || changes <= 1;
    // An item that keeps no stored field may as well be a new one beside the items that the list has kept.
    return changes <= 1 && (keepsField || !this.keptSlots.has(slot));
  }
}
