import { attempt, typeOf } from '@quorate/base';
import { InvalidValueError } from '../errors.ts';
import { type Fields, fieldOf, hasFields, isSame, partAt } from './fingerprint.ts';
import { hidingPartsOf, isContainer, isPlain, keysOf, Links, type Origin, trace } from './origins.ts';
import { hasTime, ReadBack, refusal } from './read-back.ts';

/** One `update` with a schema. It applies the changes of the schema's output to the stored forms of its objects. */
export class SchemaUpdate {
  readonly given: unknown;
  private readonly root: Origin;
  private readonly links = new Links();
  private readonly readBack: ReadBack;
  private state = { storesDefaults: false, builtCount: 0, kept: new Set<Origin>(), replaced: [] as Origin[][] };

  constructor(parse: (source: string) => unknown, source: string | undefined) {
    const [output, before, stored] = [parse, parse, JSON.parse].map((read) => source && read(source));
    this.root = trace(stored, before);
    this.readBack = new ReadBack(parse);
    for (const { stored, parts = new Map() } of hidingPartsOf(this.root)) {
      this.readBack.known.set(stored, parts);
      for (const name of parts.keys()) this.links.names.add(name);
    }
    this.given = this.links.add(output, this.root);
  }

  /** Returns the JSON text to store. @throws InvalidValueError */
  apply(wanted: unknown, stringify: (value: unknown) => string): string {
    const write = (storesDefaults: boolean): string => {
      this.state = { storesDefaults, builtCount: 0, kept: new Set(), replaced: [] };
      const merged = this.merge(wanted, this.root);
      const [lost] = this.state.replaced.find((all) => !all.some((one) => this.state.kept.has(one))) ?? [];
      if (lost) throw refusal(lost.path, 'a new object takes its place, and lacks its stored data');
      const source = stringify(merged);
      this.readBack.check(merged, wanted, this.readBack.parse(source));
      return source;
    };
    try {
      // An object may have other defaults in its new place.
      return attempt(() => write(false)) ?? write(true);
    } catch (cause) {
      if (cause instanceof RangeError) throw new InvalidValueError('the value contains itself', { cause });
      if (!(cause instanceof InvalidValueError && cause.cause)) throw cause;
      throw new InvalidValueError(`${cause.message}; if the schema converts values, use updateStored`, cause);
    } finally {
      this.links.close();
    }
  }

  /** @param place the origin of the part that was in this place */
  private merge(after: unknown, place?: Origin): unknown {
    const { kept, replaced, builtCount, storesDefaults } = this.state;
    if (place !== undefined && place.parts === undefined) {
      const looksSame = isSame(place.before, after);
      const isUnchanged = looksSame && this.isInPlace(after, place.before);
      if (isUnchanged && (place.stored !== undefined || !storesDefaults)) return place.stored;
      const isPrivate = looksSame && !isUnchanged && typeOf(after) === 'Object' && !hasFields(after);
      if (isPrivate || (place.hidesData && isContainer(place.stored))) throw refusal(place.path);
    }
    if (!isContainer(after)) return after;
    const [origins, keptCount, replacedCount] = [this.links.of(after), kept.size, replaced.length];
    const hiding = origins.find(({ hidesData }) => hidesData);
    if (hiding && !hiding.parts) throw refusal(hiding.path);
    // Of two spread objects, the one of this place remains, unless the other replaces all its fields.
    const names = [...(place?.parts?.keys() ?? [])];
    const isMixed = place && !this.links.isMarked(place) && names.some((name) => name in after);
    const isRival = (one: Origin) => place !== hiding || one.hidesData || names.every((name) => one.parts?.has(name));
    if (hiding && (isMixed || kept.has(hiding) || origins.some((one) => one !== hiding && isRival(one))))
      throw refusal(hiding.path, 'its stored data would reach another object');
    const isBuilt = hasFields(after) && (origins.length === 0 || origins.some((origin) => kept.has(origin)));
    for (const origin of origins) kept.add(origin);
    if (isBuilt && this.links.isMarked({ before: after })) this.state.builtCount++;
    if (isBuilt && place?.hidesData) replaced.push([place]);
    // A place without hidden data only tells which defaults need not be stored.
    const origin = hiding ?? origins[0] ?? (place?.hidesData ? undefined : place);
    const merged = Array.isArray(after) ? this.mergeItems(after, origin) : this.mergeFields(after, origin);
    // A part that has only new objects may be a deep copy.
    if (place && kept.size === keptCount && this.state.builtCount > builtCount)
      for (const part of hidingPartsOf(place)) replaced.push([part]);
    // The new object replaces nothing if the old one has only moved.
    if (isBuilt && place) for (const all of replaced.slice(replacedCount)) all.push(place);
    return merged;
  }

  /** Objects that look equal may hide different data, and an instance without public fields may have changed. */
  private isInPlace(value: unknown, before: unknown): boolean {
    if (typeof value !== 'object' || value === null) return true;
    if (hasFields(value) && !isPlain(value) && Object.keys(value).length === 0) return false;
    const isOwn = Array.isArray(value) || this.links.of(value).some((origin) => origin.before === before);
    return isOwn && Object.entries(value).every(([name, part]) => this.isInPlace(part, partAt(before, [name])));
  }

  /** A new item takes the place of the item that had its key, such as an id, or else its index. */
  private mergeItems(after: readonly unknown[], list?: Origin): unknown[] {
    const places = [...(list?.parts?.values() ?? [])];
    const areEqual = (key: 'before' | 'stored') => places.every((one) => isSame(one[key], places[0]?.[key]));
    // If all items look equal, only a changed item shows whether the schema reorders them.
    const changed = (value: unknown) => (typeof value === 'boolean' ? !value : (value as number) + 1);
    const follows = ({ path, before }: Origin) => this.readBack.isInput(this.root.stored, path, changed(before));
    const areTwins = after.length > 0 && after.length < places.length && areEqual('before') && !areEqual('stored');
    if (list && areTwins && ![...(places[0]?.parts?.values() ?? [])].some(follows)) throw refusal(list.path);
    const keys = keysOf(places.map(({ before }) => before));
    return Array.from(after, (item, index) => {
      const keyed = keys.map(([name, indexes]) => places[indexes.get(partAt(item, [name])) ?? -1]);
      return this.merge(item, keyed.find((place) => place && hidingPartsOf(place).length > 0) ?? places[index]);
    });
  }

  private mergeFields(after: Fields, origin?: Origin): Fields {
    const [stored, parts] = origin?.parts && hasFields(origin.stored) ? [origin.stored, origin.parts] : [{}, undefined];
    const entries = [...new Set([origin?.hidesData ? stored : {}, after].flatMap(Object.keys))].map((name) => {
      const [place, value, old] = [parts?.get(name), fieldOf(after, name), fieldOf(stored, name)];
      if (place === undefined && value === undefined) return [name, old];
      if (place === undefined && isContainer(old)) throw refusal([...(origin?.path ?? []), name]);
      const merged = this.merge(value, place);
      if (place === undefined || (old ?? undefined) !== undefined) return [name, merged];
      if (isContainer(merged)) this.readBack.checkIndependent(this.root.stored, place.path);
      // A default with the current time would be another at the next read.
      const isTime = merged === old && hasTime(value) && this.readBack.isInput(this.root.stored, place.path, value);
      return [name, isTime ? value : merged];
    });
    const result = Object.fromEntries(entries);
    if (origin?.hidesData) this.readBack.known.set(result, { has: (name) => parts?.has(name) || name in after });
    return result;
  }
}
