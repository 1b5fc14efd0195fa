import { InvalidValueError } from '../errors.ts';
import { type Fields, fieldOf, fingerprint, hasFields, isSame } from './fingerprint.ts';
import { isPlain, type Origin, Origins } from './origins.ts';
import { type JsonSchema, refusal, writeChecked } from './write-checked.ts';

/**
 * One `update` of a value with a schema. The program changes the output of the schema, but the cluster stores its
 * input. So this class applies the changes to the stored forms of the marked objects.
 */
export class SchemaUpdate {
  /** The program gets this value. */
  readonly given: unknown;
  private readonly schema: JsonSchema;
  private readonly origins = new Origins();
  private readonly root: Origin | undefined;
  /** The objects of the result that hide data, by their origins. */
  private readonly heirs = new Map<Origin, unknown>();
  private readonly probes = new Map<string, boolean>();
  private hasNewObject = false;
  private storesDefaults = false;

  constructor(schema: JsonSchema, source: string | undefined) {
    this.schema = schema;
    if (source === undefined) return;
    const [given, stored] = [schema.parse(source), JSON.parse(source)];
    if (isSame(given, stored)) this.given = given;
    else [this.given, this.root] = this.origins.mark(given, schema.parse(source), stored);
  }

  /** Returns the JSON text to store. @throws InvalidValueError */
  apply(wanted: unknown): string {
    try {
      return this.attempt(wanted);
    } catch (error) {
      try {
        // A moved object may have other defaults, and a migrated value may be valid as the program has returned it.
        this.storesDefaults = true;
        return this.attempt(wanted);
      } catch {
        if (!(error instanceof RangeError)) throw error;
        throw new InvalidValueError('the value has no form in JSON: it contains itself, or is too deep', {
          cause: error,
        });
      }
    } finally {
      this.origins.close();
    }
  }

  private attempt(wanted: unknown): string {
    const merged = this.merge(wanted, this.root);
    const lost = this.hasNewObject && this.origins.hiding.find((origin) => !this.heirs.has(origin));
    if (lost)
      throw refusal(lost.path, 'a new object may replace it, and lacks its unknown fields; spread the old object');
    return writeChecked(this.schema, merged, wanted);
  }

  /** @param place the origin of the part that was in this place */
  private merge(after: unknown, place: Origin | undefined): unknown {
    if (place !== undefined && place.parts === undefined) {
      const isUnchanged = isSame(place.before, after);
      if (place.hidesData && !isUnchanged) throw refusal(place.path, 'the schema hides a part of it');
      if (place.hidesData) this.heirs.set(place, after);
      if (place.hidesData || (isUnchanged && !this.storesDefaults && !this.hasMovedData(after))) return place.stored;
    }
    if (Array.isArray(after))
      return Array.from(after, (item, i) => this.merge(item, hasFields(item) ? undefined : place?.parts?.get(`${i}`)));
    if (!hasFields(after)) return after;
    const origins = this.origins.of(after);
    // A record that `Object.fromEntries` has filtered is no copy of one of its items.
    const isRecord = place?.hidesData === false && Object.values(after).every(hasFields);
    this.hasNewObject ||= origins.length === 0 && !isRecord;
    const hiding = origins.find(({ hidesData }) => hidesData);
    if (hiding && (origins.length > 1 || (this.heirs.get(hiding) ?? after) !== after))
      throw refusal(hiding.path, 'its unknown fields would reach another object');
    if (hiding) this.heirs.set(hiding, after);
    const origin = origins[0] ?? (place && isPlain(place) ? place : undefined);
    if (origin?.parts && hasFields(origin.stored)) return this.mergeFields(after, origin, origin.stored);
    return Object.fromEntries(Object.entries(after).map(([name, value]) => [name, this.merge(value, undefined)]));
  }

  private hasMovedData(value: unknown): boolean {
    if (!hasFields(value) && !Array.isArray(value)) return false;
    return !this.origins.of(value).every(isPlain) || Object.values(value).some((part) => this.hasMovedData(part));
  }

  private mergeFields(after: Fields, origin: Origin, stored: Fields): Fields {
    const names = new Set([...Object.keys(stored), ...Object.keys(after), ...(origin.parts?.keys() ?? [])]);
    const entries = [...names].map((name) => {
      const [place, value] = [origin.parts?.get(name), fieldOf(after, name)];
      if (place === undefined)
        return [name, value === undefined ? fieldOf(stored, name) : this.merge(value, undefined)];
      const merged = this.merge(value, place);
      const isSupplied = place.stored === undefined;
      if ((value === undefined || (isSupplied && merged !== undefined)) && this.isRenamed(origin, stored, name))
        throw refusal(place.path, 'the schema computes it from other fields');
      // A default such as the current time would be different at the next read.
      const isTime = isSupplied && merged === undefined && this.schema.times.areIn(value);
      return [name, isTime && this.isInput(origin, stored, name, value) ? value : merged];
    });
    return Object.fromEntries(entries);
  }

  /** Tells whether the schema fills a missing field from the fields that it hides. */
  private isRenamed(origin: Origin, stored: Fields, name: string): boolean {
    if (!origin.hidesData) return false;
    return this.probe('renamed', origin, name, (read) => {
      const visible = Object.fromEntries(Object.entries(stored).filter(([one]) => origin.parts?.has(one)));
      const [first, bare, again] = [stored, visible, stored].map((fields) => read({ ...fields, [name]: undefined }));
      return first === again ? first !== bare : !this.isInput(origin, stored, name, origin.parts?.get(name)?.before);
    });
  }

  /** Tells whether the schema accepts a stored field of this name, and does not ignore it. */
  private isInput(origin: Origin, stored: Fields, name: string, value: unknown): boolean {
    return this.probe('input', origin, name, (read) => {
      const [valid, invalid] = [value, [[]]].map((one) => read({ ...stored, [name]: one }));
      return valid === fingerprint(value) && invalid !== valid;
    });
  }

  /** Lets `test` see how the schema would read a field of another stored object. It runs once for each shape. */
  private probe(
    kind: string,
    { stored, parts, path }: Origin,
    name: string,
    test: (read: (fields: Fields) => string) => boolean,
  ): boolean {
    const read = (fields: Fields) => {
      try {
        const root = this.schema.parse(
          JSON.stringify(this.root?.stored, (_, part) => (part === stored ? fields : part)),
        );
        return fingerprint([...path, name].reduce((part, step) => fieldOf(Object(part), step), root));
      } catch {
        return 'invalid';
      }
    };
    const shape = JSON.stringify([kind, name, Object.keys(stored as Fields), [...(parts?.keys() ?? [])]]);
    if (!this.probes.has(shape)) this.probes.set(shape, test(read));
    return this.probes.get(shape) === true;
  }
}
