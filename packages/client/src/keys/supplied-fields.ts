// The schema *supplies* defaults, computed fields, and the texts that it only normalizes.
import { type Fields, fingerprint, type Path } from './fingerprint.ts';
import { hasPart, idOf, isTracedObject, namesOf, type Origin } from './origins.ts';

/** An inner object of the result that the function has not got. */
export interface NewObject {
  readonly value: Fields;
  readonly path: Path;
  readonly slot: string;
  readonly print: string;
}

/** The object whose supplied field a new object repeats. */
export interface Repeated {
  readonly former: Origin;
  readonly isSuccessor: boolean;
}

const isSupplied = (part: Origin): boolean =>
  !part.hidesData && !part.isUnstable && !hasPart(part, isTracedObject) && fingerprint(part.stored) !== part.print;
const keysOf = ({ parts }: Origin): string[] => [...parts].map(([name, { print }]) => `${name} ${print}`);

/** Returns a function that finds the fields which a new object may have from a spread of a former object. */
export function findRepeated(formers: readonly Origin[], staying: ReadonlySet<Origin>, marked: ReadonlySet<string>) {
  const keptSlots = new Set([...staying].map(({ slot }) => slot));
  const fields = formers.flatMap((former) => [...former.parts].map(([name, part]) => ({ former, name, part })));
  const groups = new Map(
    [...Map.groupBy(fields, ({ name, part }) => `${name} ${part.print}`)].flatMap(([key, equal]) => {
      const side = (is: boolean) => equal.flatMap(({ former, part }) => (isSupplied(part) === is ? former : []));
      const supplied = side(true);
      if (supplied.length === 0) return [];
      const byPath = new Map(supplied.map((one) => [idOf(one.path), one]));
      const rivals = side(false);
      const sides = rivals.length === 0 ? [] : [supplied, rivals].map((all) => new Set(all.flatMap(keysOf)));
      return [[key, { first: supplied[0] as Origin, byPath, sides }] as const];
    }),
  );
  return ({ value, path, slot }: NewObject): Map<string, Repeated> => {
    const repeated = new Map<string, Repeated>();
    const keys = new Map(namesOf(value).map((name) => [`${name} ${fingerprint(value[name])}`, name]));
    const succeeds = (former: Origin) => {
      // A spread would have had the marks.
      if (slot !== former.slot || former.hidesData || marked.has(idOf(former.path))) return false;
      const stored = [...former.parts].filter(([, part]) => part.stored !== undefined);
      const changes = stored.filter(([name, { print }]) => !keys.has(`${name} ${print}`)).length;
      const keepsField = changes < stored.length;
      // In a list, the position alone is no evidence.
      if (idOf(path) === idOf(former.path)) return !slot.includes('[]') || keepsField || changes <= 1;
      return changes <= 1 && (keepsField || !keptSlots.has(slot));
    };
    for (const [key, name] of keys) {
      const group = groups.get(key);
      if (group === undefined) continue;
      // If other objects store the same value, the remaining fields tell which side the new object is like.
      const [likeSupplied = true, likeStored = false] = group.sides.map((side, i, all) =>
        [...keys.keys()].some((one) => side.has(one) && !all[1 - i]?.has(one)),
      );
      const former = group.byPath.get(idOf(path)) ?? group.first;
      if (likeSupplied || !likeStored)
        repeated.set(name, { former, isSuccessor: likeSupplied && !likeStored && succeeds(former) });
    }
    return repeated;
  };
}
