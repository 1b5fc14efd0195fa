import { type Fields, fieldOf, isContainer, type Path } from './fingerprint.ts';
import { idOf, isTracedObject, namesOf, type Origin, type Origins } from './origins.ts';

/** One call of the function of an update. */
export interface Call {
  readonly origins: Origins;
  readonly result: unknown;
}

/** What a call with marks has shown. All texts are the ids of paths. */
export interface Lineage {
  readonly marked: ReadonlySet<string>;
  /** For a place in the result, the places of the objects that the function has copied into it. */
  readonly sources: ReadonlyMap<string, readonly string[]>;
}

/** Marks objects with properties that their copies inherit. JSON leaves these properties out. */
export class Marks {
  private readonly ids = new Map<PropertyKey, string>();
  private readonly carriers = new Set<object>();

  /** @param survivesClones also adds a field, because `structuredClone` drops symbols */
  add({ value, path }: Origin, survivesClones: boolean): void {
    // A function may filter out the properties that are undefined, but JSON would keep a field with a value.
    for (const key of [Symbol('origin'), ...(survivesClones ? [`quorate origin ${this.ids.size}`] : [])])
      if (Reflect.set(value as object, key, typeof key === 'symbol' || undefined)) this.ids.set(key, idOf(path));
    this.carriers.add(value as object);
  }

  find(result: unknown): Lineage {
    const sources = new Map<string, string[]>();
    const visit = (value: unknown, path: Path) => {
      if (!isContainer(value)) return;
      this.carriers.add(value);
      const ids = new Set(Reflect.ownKeys(value).flatMap((key) => this.ids.get(key) ?? []));
      if (ids.size > 0) sources.set(idOf(path), [...ids]);
      for (const name of namesOf(value)) visit(value[name], [...path, name]);
    };
    visit(result, []);
    return { marked: new Set(this.ids.values()), sources };
  }

  /** The program may keep the objects. */
  remove(): void {
    for (const one of this.carriers)
      for (const key of Reflect.ownKeys(one)) if (this.ids.has(key)) Reflect.deleteProperty(one, key);
  }
}

/** Returns a text that is equal for two calls that change the same fields of the same objects, to whatever values. */
export function describeChanges({ origins, result }: Call, { sources }: Lineage): string {
  const describe = (value: unknown, path: Path, place?: Origin): string => {
    if (!isContainer(value) || place?.isTraced === false) return place && origins.isUnchanged(place, value) ? '=' : '*';
    const item = (one: unknown, i: number) => describe(one, [...path, `${i}`], place?.parts.get(`${i}`));
    if (Array.isArray(value)) return `[${value.map(item)}]`;
    const same = origins.of(value);
    const copied = (sources.get(idOf(path)) ?? []).flatMap((id) => origins.objects.get(id) ?? []);
    // An object without marks is compared with the one that was in its place.
    const owner = same ?? copied.find(({ hidesData }) => hidesData) ?? copied[0] ?? place;
    const parts = owner && isTracedObject(owner) ? owner.parts : undefined;
    const field = (name: string) =>
      `${name}:${describe(fieldOf(value as Fields, name), [...path, name], parts?.get(name))}`;
    return `${same ? idOf(same.path) : ''}{${namesOf(value).sort().map(field)}}`;
  };
  return describe(result, [], origins.root);
}
