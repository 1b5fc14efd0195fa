import { attempt, typeOf } from '@quorate/base';
import { InvalidValueError } from '../errors.ts';
import { type Fields, fieldOf, hasFields, isSame, type Path, partAt } from './fingerprint.ts';
import { isContainer, isInstance, type Origin, Origins } from './origins.ts';
import { hasTime, isNormalized, type JsonSchema, ReadBack, refusal } from './read-back.ts';

/**
 * One `update` of a value with a schema. The program changes the output of the schema, but the cluster stores its
 * input. So this class applies the changes to the stored forms of the objects.
 */
export class SchemaUpdate {
  readonly readBack: ReadBack;
  private readonly schema: JsonSchema;
  private readonly origins: Origins;
  /** The objects that the result still has. */
  private readonly kept = new Set<Origin>();
  /** The objects of the result that the program has built. */
  private built: Fields[] = [];
  private readonly inputs = new Map<string, boolean>();
  private storesDefaults = false;

  constructor(schema: JsonSchema, source: string | undefined) {
    this.schema = schema;
    const [output, before, stored] = [schema.parse, schema.parse, JSON.parse].map((parse) => source && parse(source));
    this.origins = new Origins(output, before, stored);
    this.readBack = new ReadBack(schema);
    for (const { stored, parts } of this.origins.hiding) this.readBack.setKnown(stored, (name) => parts?.has(name));
  }

  /** The program gets this value. */
  get given(): unknown {
    return this.origins.given;
  }

  /** Returns the JSON text to store. @throws InvalidValueError */
  apply(wanted: unknown): string {
    try {
      return this.attempt(wanted);
    } catch (error) {
      // An object may have other defaults in its new place.
      this.storesDefaults = true;
      const source = attempt(() => this.attempt(wanted));
      if (source !== undefined) return source;
      if (!(error instanceof RangeError)) throw error;
      throw new InvalidValueError('the value has no form in JSON: it contains itself, or is too deep', {
        cause: error,
      });
    } finally {
      this.origins.close();
    }
  }

  private attempt(wanted: unknown): string {
    const { root, hiding } = this.origins;
    this.kept.clear();
    this.built = [];
    if (root.parts === undefined && root.hidesData) this.checkConverted(wanted, root);
    const merged = this.merge(wanted, root);
    const builtNames = new Set(this.built.flatMap(Object.keys));
    for (const { path, parts = new Map() } of hiding.filter((origin) => !this.kept.has(origin)))
      if (parts.size === 0 ? this.built.length > 0 : [...parts.keys()].some((name) => builtNames.has(name)))
        throw refusal(path, 'a new object may replace it, and lacks its stored data; spread the old object');
    return this.readBack.write(merged, wanted);
  }

  /** @param place the origin of the part that was in this place */
  private merge(after: unknown, place: Origin | undefined): unknown {
    if (place !== undefined && place.parts === undefined && this.isUnchanged(after, place))
      if (place.stored !== undefined || !this.storesDefaults) return place.stored;
    if (Array.isArray(after)) {
      const own = this.origins.of(after)[0];
      if (own?.hidesData && own.stored !== null) throw refusal(own.path, 'the schema converts or hides a part of it');
      return Array.from(after, (item, i) => this.merge(item, place?.parts?.get(`${i}`)));
    }
    if (!hasFields(after)) return after;
    const origins = this.origins.of(after);
    const hiding = origins.find(({ hidesData, stored }) => hidesData && stored !== null);
    const isCopy = origins.some((origin) => this.kept.has(origin));
    // The object in this place has no symbol if its fields are unlike those of the hiding one.
    const placeNames = [...(place?.parts?.keys() ?? [])];
    const isMixed = placeNames.some((name) => name in after) && !placeNames.some((name) => hiding?.parts?.has(name));
    if (hiding && (origins.length > 1 || isCopy || hiding.parts === undefined || (isMixed && place !== hiding)))
      throw refusal(hiding.path, 'its stored data would reach another object');
    if (origins.length === 0 || isCopy) this.built.push(after);
    for (const origin of origins) this.kept.add(origin);
    // A place without hidden data only tells which defaults need not be stored.
    const origin = origins[0] ?? (place?.hidesData ? undefined : place);
    if (origin?.parts && hasFields(origin.stored)) return this.mergeFields(after, origin, origin.stored);
    return Object.fromEntries(Object.entries(after).map(([name, value]) => [name, this.merge(value, undefined)]));
  }

  private isUnchanged(after: unknown, place: Origin): boolean {
    if (!isSame(place.before, after)) return false;
    if (typeof after !== 'object' || after === null) return true;
    const isOpaque = isInstance(after) && !/Date|URL|Set|Map/.test(typeOf(after));
    if (isOpaque && !this.origins.of(after).includes(place)) throw refusal(place.path, 'its content is private');
    return this.isInPlace(after, place.before, place.hidesData);
  }

  /** Objects that look equal may hide different data. @param hidesData a new object would lack that data */
  private isInPlace(value: unknown, before: unknown, hidesData: boolean): boolean {
    if (!isContainer(value)) return true;
    const origins = this.origins.of(value);
    // The stored form of a renamed object is unknown.
    const mayHide = origins.filter((origin) => origin.hidesData || origin.stored === undefined);
    if (mayHide.some((origin) => origin.before !== before)) return false;
    if (hidesData && origins.length === 0 && hasFields(value)) return false;
    return Object.entries(value).every(([name, part]) => this.isInPlace(part, partAt(before, [name]), hidesData));
  }

  /** A program may overwrite a converted number or text, but cannot edit a converted list or object. */
  private checkConverted(after: unknown, place: Origin): void {
    if (isContainer(place.stored) && !this.isUnchanged(after, place))
      throw refusal(place.path, 'the schema converts or hides a part of it');
  }

  private mergeFields(after: Fields, origin: Origin, stored: Fields): Fields {
    const order = (fields: Iterable<string>) =>
      String([...fields].filter((name) => name in after && origin.parts?.has(name)));
    const isReordered = order(Object.keys(after)) !== order(origin.parts?.keys() ?? []);
    const names = new Set((isReordered ? [after, stored] : [stored, after]).flatMap(Object.keys));
    const entries = [...names].map((name) => {
      const [place, value] = [origin.parts?.get(name), fieldOf(after, name)];
      if (place === undefined && value !== undefined && isContainer(fieldOf(stored, name)))
        throw refusal([...origin.path, name], 'the schema hides what is stored there');
      if (place === undefined)
        return [name, value === undefined ? fieldOf(stored, name) : this.merge(value, undefined)];
      if (place.hidesData && place.parts === undefined) this.checkConverted(value, place);
      const merged = this.merge(value, place);
      if (place.stored !== undefined) return [name, merged];
      const { root } = this.origins;
      const mayGoUnnoticed = isContainer(merged) || isNormalized(merged, place.before);
      if (mayGoUnnoticed && origin.hidesData && this.readBack.comesFromUnknown(root.stored, place.path))
        throw refusal(place.path, 'the schema computes it from other fields');
      // A default such as the current time would be different at the next read.
      return [name, merged ?? (hasTime(value) && this.isInput(origin, place.path, value) ? value : merged)];
    });
    const result = Object.fromEntries(entries);
    if (origin.hidesData) this.readBack.setKnown(result, (name) => origin.parts?.has(name) || name in after);
    return result;
  }

  /** Tells whether the schema accepts a stored field at this path, and does not ignore it. */
  private isInput({ stored }: Origin, path: Path, value: unknown): boolean {
    const name = path.at(-1) as string;
    const read = (field: unknown) => {
      const replace = (_: string, part: unknown) => (part === stored ? { ...(stored as Fields), [name]: field } : part);
      return attempt(() => partAt(this.schema.parse(JSON.stringify(this.origins.root.stored, replace)), path));
    };
    const shape = `${path.length} ${name}`;
    if (!this.inputs.has(shape)) this.inputs.set(shape, isSame(read(value), value) && !isSame(read([[]]), value));
    return this.inputs.get(shape) === true;
  }
}
