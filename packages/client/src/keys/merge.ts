import { columnOf, type Fields, fieldOf, fingerprint, isContainer, isSame, type Path } from './fingerprint.ts';
import type { Call } from './marks.ts';
import { hasPart, idOf, isTracedObject, namesOf, type Origin } from './origins.ts';
import type { Owners } from './owners.ts';
import { another, type ReadBack, refusal, type Written } from './read-back.ts';
import { indexesIn } from './stored-form.ts';

/** Applies the changes of a call to the stored forms of their owners. */
export class Merge {
  /** An object has moved to another kind of place, and could be stored there as the function has returned it. */
  hasMoves = false;
  /** The columns in which new objects leave out a field. */
  readonly omitted = new Set<string>();
  private readonly call: Call;
  private readonly owners: Owners;
  private readonly readBack: ReadBack;
  private readonly movesForms: boolean;

  /** @param movesForms an object that moves to another kind of place takes its stored form along */
  constructor(call: Call, owners: Owners, readBack: ReadBack, movesForms: boolean) {
    this.call = call;
    this.owners = owners;
    this.readBack = readBack;
    this.movesForms = movesForms;
  }

  run(): Written {
    return this.merge(this.call.result, [], this.call.origins.root);
  }

  /** @param place the part that the owner of the enclosing object had here */
  private merge(wanted: unknown, path: Path, place?: Origin): Written {
    const { origins } = this.call;
    if (place !== undefined && !place.isTraced) {
      if (origins.isUnchanged(place, wanted)) return this.keep(wanted, path, place);
      // Equal objects have changed their places, or `toJSON` hides a change.
      const isInvisible = place.print === fingerprint(wanted) && (isContainer(wanted) || place.innerPrint !== '');
      if (isInvisible || (place.hidesData && isContainer(place.stored))) throw refusal(path);
    }
    if (!isContainer(wanted)) return { kind: 'changed', wanted, form: wanted, place };
    const owner =
      this.owners.of(wanted, path) ?? (Array.isArray(wanted) && Array.isArray(place?.value) ? place : undefined);
    if (owner?.isTraced === false && owner !== place && owner.stored !== undefined) {
      if (origins.isUnchanged(owner, wanted)) return this.keep(wanted, path, owner);
      if (owner.hidesData && isContainer(owner.stored)) throw refusal(owner.path);
    }
    let traced = owner?.isTraced ? owner : undefined;
    if (traced !== undefined && this.isMoved(traced, path)) {
      const isUnchanged = traced.print === fingerprint(wanted);
      const mayBeNew = isUnchanged ? this.mayDropForm(traced) : !hasPart(traced, ({ hidesData }) => hidesData);
      this.hasMoves ||= mayBeNew;
      if (mayBeNew && !this.movesForms) {
        if (isUnchanged) return { kind: 'changed', wanted, form: wanted, place };
        traced = undefined;
      }
    }
    const written = Array.isArray(wanted)
      ? this.mergeItems(wanted, path, traced)
      : this.mergeFields(wanted, path, traced);
    return { ...written, place };
  }

  private isMoved(origin: Origin, path: Path): boolean {
    return columnOf(origin.path) !== columnOf(path);
  }

  /** No unknown field is lost if the object also stays in its old place. */
  private mayDropForm(origin: Origin): boolean {
    const hasUnknown = ({ stored, parts, isTraced }: Origin): boolean =>
      isTraced &&
      Object.keys(stored as object).some((name) => !parts.has(name) || hasUnknown(parts.get(name) as Origin));
    const stays = origin.path.reduce((part, name) => fieldOf(Object(part), name), this.call.result) === origin.value;
    return stays || !hasUnknown(origin);
  }

  private keep(wanted: unknown, path: Path, place: Origin): Written {
    // A default such as a random id would be another at the next read.
    if (place.isUnstable && this.readBack.isInput(place.path, wanted)) return { kind: 'changed', wanted, form: wanted };
    return { kind: this.isMoved(place, path) && !place.isUnstable ? 'same' : 'kept', wanted, form: place.stored };
  }

  private mergeFields(wanted: Fields, path: Path, owner?: Origin): Written {
    const stored = (owner?.stored ?? {}) as Fields;
    const parts = new Map<string, Written>();
    const former = owner === undefined ? this.call.origins.objects.get(idOf(path)) : undefined;
    const isEditedSibling = owner?.path.length === path.length && owner.print !== fingerprint(wanted);
    const names = [
      ...(owner?.hidesData ? Object.keys(stored) : []),
      ...namesOf(wanted),
      ...(owner?.parts.keys() ?? []),
    ];
    for (const name of new Set(names)) {
      const [place, value, old] = [owner?.parts.get(name), fieldOf(wanted, name), fieldOf(stored, name)];
      const repeated = this.owners.repeated.get(wanted)?.get(name);
      const column = repeated && columnOf([...path, name]);
      if (column && !this.readBack.needed.has(column)) {
        this.omitted.add(column);
        parts.set(name, { kind: 'omitted', wanted: value, form: repeated.former.parts.get(name)?.stored, repeated });
      } else if (value === undefined && place === undefined)
        parts.set(name, { kind: 'hidden', wanted: value, form: old });
      // The schema knows this field, and has hidden its stored content.
      else if (owner && !place && isContainer(old) && this.readBack.isInput([...owner.path, name], value))
        throw refusal([...path, name]);
      else {
        const written = this.merge(value, [...path, name], place);
        // The schema may compute a field from those that have changed, also under a new key of a record.
        const mayFollow = written.kind === 'same' && old === undefined && isEditedSibling;
        // The former object in this place shows which fields the schema may compute, and so ignore.
        const supplied = former?.parts.get(name);
        const isSupplied = supplied !== undefined && supplied.stored === undefined && written.kind === 'changed';
        parts.set(
          name,
          mayFollow ? { ...written, kind: 'kept' } : isSupplied ? { ...written, place: supplied } : written,
        );
      }
    }
    const form = Object.fromEntries([...parts].map(([name, part]) => [name, part.form]));
    return { kind: 'object', wanted, form, parts };
  }

  private mergeItems(wanted: readonly unknown[], path: Path, list?: Origin): Written {
    const places = [...(list?.parts.values() ?? [])];
    if (list !== undefined) this.checkOrder(list, places, wanted);
    const isUnchanged = list !== undefined && !this.isMoved(list, path) && list.print === fingerprint(wanted);
    const leaves = Map.groupBy(places.filter(({ isTraced }) => !isTraced).reverse(), ({ print }) => print);
    const counts = new Map([...leaves].map(([print, all]) => [print, all.length]));
    const sources: (Origin | undefined)[] = [];
    let isEdited = false;
    const merged = Array.from(wanted, (item, index): Written => {
      const itemPath = [...path, `${index}`];
      const leaf = isUnchanged ? list.parts.get(`${index}`) : leaves.get(fingerprint(item))?.pop();
      const source = leaf ?? (isContainer(item) ? this.owners.of(item, itemPath) : undefined);
      sources.push(source);
      isEdited ||= source !== undefined && source.print !== fingerprint(item);
      if (leaf === undefined || leaf.isTraced) return this.merge(item, itemPath, leaf);
      const written = this.merge(item, itemPath, leaf);
      return written.kind === 'kept' && !isUnchanged ? { ...written, kind: 'same' } : written;
    });
    for (const [print, removed] of isUnchanged ? [] : leaves) {
      const twins =
        removed.length > 0 && removed.length < (counts.get(print) ?? 0)
          ? places.filter((one) => one.print === print)
          : [];
      if (twins.some((one) => one.hidesData) && twins.some(({ stored }) => !isSame(stored, twins[0]?.stored)))
        throw refusal(path);
    }
    // A list within a list has no mark, so its converted values cannot follow it into a copy.
    const isLost = (one: Origin) => one.hidesData && Array.isArray(one.value) && !wanted.includes(one.value);
    if (
      !isUnchanged &&
      places.some(isLost) &&
      wanted.some((item) => Array.isArray(item) && !this.call.origins.of(item))
    )
      throw refusal(path);
    const items =
      list === undefined || isEdited || this.isMoved(list, path) ? merged : inStoredOrder(list, sources, merged);
    return {
      kind: 'list',
      wanted,
      form: items.map(({ form }) => form),
      parts: new Map(items.map((item, i) => [`${i}`, item])),
    };
  }

  /** If all objects of a list look equal, only a changed one shows whether the schema reorders them. */
  private checkOrder(list: Origin, places: readonly Origin[], wanted: readonly unknown[]): void {
    const [first] = places;
    if (first === undefined || !isTracedObject(first) || wanted.length === 0 || wanted.length >= places.length) return;
    if (places.some(({ print }) => print !== first.print) || places.every(({ stored }) => isSame(stored, first.stored)))
      return;
    if (![...first.parts.values()].some(({ path, value }) => this.readBack.isInput(path, another(value))))
      throw refusal(list.path);
  }
}

/**
 * A schema may sort a list. The stored order stays if the function has only removed or appended items. An edited item
 * may tie with another one, and then only the order of the result reads as the function has returned it.
 * @param sources the old part for each item; undefined for a new item
 */
function inStoredOrder(list: Origin, sources: readonly (Origin | undefined)[], items: Written[]): Written[] {
  const places = [...list.parts.values()];
  const stored = list.stored as readonly unknown[];
  const storedIndexes = indexesIn(
    stored,
    places.map((place) => place.stored),
  );
  const readIndexes = new Map(places.map((place, index) => [place, index]));
  const indexes = sources.map((source, i) => (source && readIndexes.get(source)) ?? stored.length + i);
  if (indexes.some((index, i) => index <= (indexes[i - 1] ?? -1))) return items;
  const ranked = items.map((item, i) => ({ item, rank: storedIndexes[indexes[i] as number] ?? stored.length + i }));
  return ranked.sort((a, b) => a.rank - b.rank).map(({ item }) => item);
}
