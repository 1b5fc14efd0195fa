import { columnOf, type Fields, fingerprint, hasFields, isContainer, isSame, type Path } from './fingerprint.ts';
import type { Call, Lineage } from './marks.ts';
import { idOf, isItem, isTracedObject, namesOf, type Origin, slotIn } from './origins.ts';
import { refusal } from './read-back.ts';
import { findRepeated, type NewObject, type Repeated } from './supplied-fields.ts';

/** Equal values of these kinds do not make two objects alike. */
const commonPrints = new Set([true, false, null, 0, '', [], {}].map(fingerprint));

/**
 * Decides which object of a result owns the stored form of which object that the function has got: the root, the same
 * object, a copy that marks have shown, or an equal copy in the same slot. Likeness and position never choose an owner.
 * They only make the update refuse a new object that may be an old one, rebuilt.
 */
export class Owners {
  /** The objects that the function has got, and that are not in the result. */
  readonly gone: readonly Origin[];
  /** The objects that are elsewhere in the result, while their slot has a new object. */
  readonly moved: readonly Origin[];
  /** The moved objects that have hidden data, and have left a field. */
  private readonly displaced: readonly Origin[];
  private readonly call: Call;
  private readonly added: NewObject[] = [];
  /** The objects that are still in their slots, themselves or as a copy. */
  private readonly staying = new Set<Origin>();
  private readonly copies = new Map<unknown, Origin>();
  /** The gone objects that have no copy. */
  private readonly unclaimed: Set<Origin>;
  /** The supplied fields that each object without an owner repeats. */
  readonly repeated = new Map<unknown, ReadonlyMap<string, Repeated>>();

  constructor(call: Call) {
    this.call = call;
    const { origins, result } = call;
    this.unclaimed = new Set(origins.objects.values());
    const seen = new Set<unknown>();
    const { staying } = this;
    const visit = (value: unknown, path: Path, slot: string) => {
      const origin = origins.of(value);
      if (origin?.slot === slot) staying.add(origin);
      if (!isContainer(value) || seen.has(value)) return;
      seen.add(value);
      if (origin !== undefined) this.unclaimed.delete(origin);
      else if (path.length > 0 && hasFields(value)) this.added.push({ value, path, slot, print: fingerprint(value) });
      for (const name of namesOf(value)) visit(value[name], [...path, name], slotIn(slot, value, name));
    };
    visit(result, [], '');
    this.gone = [...this.unclaimed];
    const addedSlots = new Set(this.added.map(({ slot }) => slot));
    // A copy of a moved item never gets its hidden data.
    this.moved = [...origins.objects.values()].filter(
      (one) =>
        !(one.hidesData && isItem(one)) && addedSlots.has(one.slot) && !staying.has(one) && !this.unclaimed.has(one),
    );
    this.displaced = this.moved.filter(({ hidesData }) => hidesData);
  }

  of(value: unknown, path: Path): Origin | undefined {
    const { origins } = this.call;
    const isRoot = path.length === 0 && hasFields(value) && isTracedObject(origins.root);
    return origins.of(value) ?? (isRoot ? origins.root : this.copies.get(value));
  }

  /** Tells whether a new object may be a changed copy of an object with hidden data. */
  get isInDoubt(): boolean {
    if (this.displaced.length > 0) return true;
    const twins = Map.groupBy(this.gone, ({ print }) => print);
    const places = new Map(this.added.map(({ path, print }) => [idOf(path), print]));
    const isInPlace = ({ path, print }: Origin) => places.get(idOf(path)) === print;
    const left = this.gone.filter((one) => !isInPlace(one));
    const kept = new Set(this.gone.filter(isInPlace).map(({ path }) => idOf(path)));
    const changed = this.added.filter(({ path }) => !kept.has(idOf(path)));
    const addedNames = new Set(this.added.flatMap(({ value }) => namesOf(value)));
    const changedNames = new Set([
      ...left.flatMap(({ parts }) => [...parts.keys()]),
      ...changed.flatMap(({ value }) => namesOf(value)),
    ]);
    const changedInLists = idsInLists(changed);
    const mayBeCopied = (one: Origin) => places.has(idOf(one.path)) || hasAnyOf(one, addedNames);
    // A change can also make another object equal to this one.
    const mayBeOther = (one: Origin) =>
      hasAnyOf(one, changedNames) || isWithin(one.path, changedInLists) || !hasSameForm(twins.get(one.print) ?? []);
    return this.gone.some((one) => one.hidesData && (isInPlace(one) ? mayBeOther(one) : mayBeCopied(one)));
  }

  /**
   * Finds the owners among the new objects.
   * @throws InvalidValueError if hidden data may be lost, or reach another object
   */
  assign(lineage?: Lineage): void {
    if (lineage !== undefined) this.assignMarked(lineage);
    const marked = lineage?.marked ?? new Set();
    const equalCopies = this.assignEqual();
    const losesMarks = equalCopies.some(({ path }) => marked.has(idOf(path)));
    const reliable = losesMarks ? new Set<string>() : marked;
    this.checkUnclaimed(reliable);
    const unmarked = this.displaced.find(({ path }) => !marked.has(idOf(path)));
    if (unmarked !== undefined) throw wouldLose(unmarked);
    const formers = [...this.gone, ...this.moved].filter((one) => !this.staying.has(one));
    const repeatedBy = findRepeated(formers, this.staying, reliable);
    const equals = new Map([...this.staying].filter((one) => !one.hidesData).map((one) => [one.print, one]));
    for (const one of this.unowned) {
      const [fields, equal] = [repeatedBy(one), equals.get(one.print)];
      if (fields.size === 0 && equal !== undefined) this.claim(one, equal);
      else this.repeated.set(one.value, fields);
    }
  }

  private claim({ value, slot }: NewObject, origin: Origin): void {
    if (slot === origin.slot) this.staying.add(origin);
    this.copies.set(value, origin);
    this.unclaimed.delete(origin);
  }

  private get unowned(): NewObject[] {
    return this.added.filter(({ value }) => !this.copies.has(value));
  }

  private assignMarked({ sources }: Lineage): void {
    const { objects } = this.call.origins;
    const copies = this.added.flatMap((one) => {
      const all = (sources.get(idOf(one.path)) ?? []).flatMap((id) => objects.get(id) ?? []);
      const here = objects.get(idOf(one.path));
      const origin = all.find(({ hidesData }) => hidesData) ?? all.find((each) => each === here) ?? all[0];
      if (origin?.hidesData && isMixture(one, origin, here, all)) throw wouldSpread(origin);
      return origin === undefined ? [] : [{ one, origin }];
    });
    for (const [origin, all] of Map.groupBy(copies, ({ origin }) => origin)) {
      const equal = all.filter(({ one }) => one.print === origin.print);
      // A program may keep the former version of a field elsewhere. The copy in the field still is that object.
      const inField = isItem(origin) ? [] : all.filter(({ one }) => one.slot === origin.slot);
      const isShared = origin.hidesData && (all.length > 1 || !this.unclaimed.has(origin));
      const heirs = [inField, equal].filter(({ length }) => length === 1).flat();
      if (isShared && heirs.length === 0 && this.unclaimed.has(origin)) throw wouldSpread(origin);
      for (const { one } of isShared ? heirs : all) this.claim(one, origin);
    }
  }

  /**
   * Small objects are often equal by chance. So an equal copy with hidden data must also fit its surroundings.
   * @returns the objects that have an equal copy in their slot
   */
  private assignEqual(): Origin[] {
    const knownSlots = new Set(
      [...this.call.origins.objects.values()].filter((one) => !this.unclaimed.has(one)).map(({ slot }) => slot),
    );
    const pairs = this.pairEqual([...this.unclaimed], ({ slot, print }) => `${slot} ${print}`);
    this.pairEqual(
      [...this.unclaimed].filter(({ hidesData }) => !hidesData),
      ({ print }) => print,
    );
    const { unowned } = this;
    const [prints, slots] = [new Set(unowned.map(({ print }) => print)), new Set(unowned.map(({ slot }) => slot))];
    const newInLists = idsInLists(unowned);
    for (const [{ path, slot }, origin] of pairs) {
      const hasMoved = idOf(path) !== idOf(origin.path);
      if (origin.hidesData && (isWithin(path, newInLists) || (hasMoved && (knownSlots.has(slot) || slots.has(slot)))))
        throw wouldLose(origin);
    }
    for (const one of this.unclaimed) if (one.hidesData && prints.has(one.print)) throw wouldLose(one);
    return pairs.map(([, origin]) => origin);
  }

  private pairEqual(origins: readonly Origin[], keyOf: (one: Origin | NewObject) => string): [NewObject, Origin][] {
    const equals = Map.groupBy(origins, keyOf);
    const pairs = [...Map.groupBy(this.unowned, keyOf)].flatMap(([key, copies]): [NewObject, Origin][] => {
      const twins = equals.get(key) ?? [];
      const byPlace = new Map(twins.map((one) => [idOf(one.path), one]));
      const inPlace = copies.filter(({ path }) => byPlace.has(idOf(path)));
      // Twins with different stored forms have their copies only if all of them are still in their places.
      if (inPlace.length === twins.length) return inPlace.map((one) => [one, byPlace.get(idOf(one.path)) as Origin]);
      if (hasSameForm(twins) && copies.length <= twins.length) return copies.map((one, i) => [one, twins[i] as Origin]);
      const hiding = twins.find(({ hidesData }) => hidesData);
      if (hiding === undefined) return [];
      throw refusal(hiding.path, 'it cannot tell which of several equal objects has its stored data');
    });
    for (const [one, origin] of pairs) this.claim(one, origin);
    return pairs;
  }

  private checkUnclaimed(marked: ReadonlySet<string>): void {
    const hiding = [...this.unclaimed].filter(({ hidesData }) => hidesData);
    const { unowned } = this;
    if (hiding.length === 0 || unowned.length === 0) return;
    const replaced = this.findReplaced();
    const names = new Set(unowned.flatMap(({ value }) => namesOf(value)));
    const byField = Map.groupBy(
      unowned.flatMap((one) =>
        namesOf(one.value).map((name) => ({ one, field: `${name} ${fingerprint(one.value[name])}` })),
      ),
      ({ field }) => field,
    );
    const isLike = (origin: Origin, { value, path }: NewObject) =>
      columnOf(path.slice(0, -1)) === columnOf(origin.path.slice(0, -1)) ||
      [...origin.parts].every(([name, { stored }]) => stored === undefined || name in value);
    const hasLike = (origin: Origin) =>
      [...origin.parts].some(
        ([name, { print, stored }]) =>
          stored !== undefined &&
          !commonPrints.has(print) &&
          byField.get(`${name} ${print}`)?.some(({ one }) => isLike(origin, one)),
      );
    // The stored form of a converted value ends with that value.
    const isWanted = (name: string, part?: Origin) =>
      part === undefined ||
      (part.hidesData && !isTracedObject(part) && (isContainer(part.stored) || byField.has(`${name} ${part.print}`)));
    const lost = hiding
      .filter(({ stored, parts }) => Object.keys(stored as Fields).some((name) => isWanted(name, parts.get(name))))
      .find((one) => replaced.has(one) || (marked.has(idOf(one.path)) ? hasLike(one) : hasAnyOf(one, names)));
    if (lost !== undefined) throw wouldLose(lost);
  }

  /** Returns the gone objects in whose places the result has objects without an owner. */
  private findReplaced(): Set<Origin> {
    const replaced = new Set<Origin>();
    const visit = (value: unknown, path: Path, places: readonly Origin[]) => {
      if (!isContainer(value)) return;
      const owner = this.of(value, path);
      if (owner === undefined) for (const place of places) replaced.add(place);
      const formers = owner === undefined ? places : [owner];
      const gaps = Array.isArray(value) ? formers.map((list) => this.gapsOf(list)) : [];
      let previous: Origin | undefined;
      for (const name of namesOf(value)) {
        const [partPath, part] = [[...path, name], value[name]];
        const inGap = hasFields(part) && !this.of(part, partPath) ? gaps.flatMap((one) => take(one, previous)) : [];
        const here = formers.flatMap(({ parts }) => parts.get(name) ?? []);
        visit(part, partPath, [...here.filter((one) => !isTracedObject(one) || this.unclaimed.has(one)), ...inGap]);
        previous = this.of(part, partPath) ?? previous;
      }
    };
    visit(this.call.result, [], [this.call.origins.root]);
    return replaced;
  }

  /** Groups the gone items of a list by the last item before them that is not gone. */
  private gapsOf(list: Origin): Map<Origin | undefined, Origin[]> {
    let previous: Origin | undefined;
    const items = [...list.parts.values()].map((item) => {
      if (!this.unclaimed.has(item)) previous = item;
      return { item, previous };
    });
    const gone = items.filter(({ item }) => this.unclaimed.has(item));
    return new Map(
      [...Map.groupBy(gone, (one) => one.previous)].map(([key, all]) => [key, all.map(({ item }) => item)]),
    );
  }
}

/**
 * Tells whether the function has spread an object into another one, which must not get its hidden data.
 * @param here the object that was in the place of the new one
 * @param sources all objects whose marks the new one has
 */
function isMixture({ value, path }: NewObject, origin: Origin, here: Origin | undefined, sources: readonly Origin[]) {
  const names = [...origin.parts.keys()];
  const isRival = (other: Origin) =>
    other !== origin && (origin !== here || other.hidesData || names.every((name) => other.parts.has(name)));
  const isTakenFromHere = (name: string) =>
    !origin.parts.has(name) && here?.parts.get(name)?.print === fingerprint(value[name]);
  return sources.some(isRival) || (columnOf(origin.path) !== columnOf(path) && namesOf(value).some(isTakenFromHere));
}

function take<Key, Item>(groups: Map<Key, Item[]>, key: Key): Item[] {
  const items = groups.get(key) ?? [];
  groups.delete(key);
  return items;
}

const idsInLists = (objects: readonly NewObject[]): Set<string> =>
  new Set(objects.filter(({ slot }) => slot.includes('[]')).map(({ path }) => idOf(path)));
const isWithin = (path: Path, ids: ReadonlySet<string>): boolean =>
  path.some((_, length) => ids.has(idOf(path.slice(0, length))));
const hasAnyOf = ({ parts }: Origin, names: ReadonlySet<string>): boolean =>
  parts.size === 0 ? names.size > 0 : [...parts.keys()].some((name) => names.has(name));
const hasSameForm = (twins: readonly Origin[]): boolean =>
  twins.every(({ stored }) => isSame(stored, twins[0]?.stored));
const wouldLose = ({ path }: Origin): Error => refusal(path, 'a new object takes its place, and lacks its stored data');
const wouldSpread = ({ path }: Origin): Error => refusal(path, 'its stored data would reach another object');
