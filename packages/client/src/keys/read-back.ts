import { attempt, typeOf } from '@quorate/base';
import { InvalidValueError } from '../errors.ts';
import {
  columnOf,
  type Fields,
  fieldOf,
  fingerprint,
  hasFields,
  isContainer,
  isSame,
  type Path,
  partAt,
} from './fingerprint.ts';
import type { Origin } from './origins.ts';
import { indexesIn, normalize, storedItemsOf } from './stored-form.ts';
import type { Repeated } from './supplied-fields.ts';

/** A part of a function's result, and the form in which the update stores it. */
export interface Written {
  /**
   * - `kept`: the function has left the part alone, so it is not read back.
   * - `same`: the part keeps its stored form in another place, where it must read as before.
   * - `omitted`: the part is a field of a new object, and repeats a field that the schema has supplied.
   * - `hidden`: the part is a field that the schema does not know.
   * - `changed`: the part is stored as the function has returned it, or is removed.
   * - `object`, `list`: the part has parts.
   */
  readonly kind: 'kept' | 'same' | 'omitted' | 'hidden' | 'changed' | 'object' | 'list';
  readonly wanted: unknown;
  readonly form: unknown;
  /** The part that was in this place. */
  readonly place?: Origin | undefined;
  readonly repeated?: Repeated;
  readonly parts?: ReadonlyMap<string, Written>;
}

/** The place of a part in the stored value, and in the output. They differ in a list that the schema sorts. */
interface Paths {
  readonly stored: Path;
  readonly read: Path;
}

/** A changed part that the schema reads as another value. */
interface Conversion extends Paths {
  readonly part: Written;
  readonly output: unknown;
}

export function refusal(path: Path, reason = 'the schema converts or hides a part of it'): InvalidValueError {
  const problem = `update cannot store the change of ${path.join('.') || 'the value'}, because ${reason}`;
  return new InvalidValueError(`${problem}; updateStored changes the stored form`);
}

/** Returns another value of the same type. */
export const another = (leaf: unknown): unknown => (typeof leaf === 'boolean' ? !leaf : (leaf as number) + 1);

const misread = (path: Path): InvalidValueError => refusal(path, 'the schema would read it as another value');
const below = ({ stored, read }: Paths, name: string, readName = name): Paths => ({
  stored: [...stored, name],
  read: [...read, readName],
});

/** The schema may compute a field that was not stored, and so ignore what the update writes there. */
const isIgnored = (place: Origin, wanted: unknown, read: unknown): boolean =>
  fingerprint(read) === place.print ||
  (typeOf(wanted) === typeOf(read) && !Array.isArray(read) && normalize(wanted) !== normalize(read));

/** Returns a copy of a stored value with other parts at these paths. */
export function replaced(root: unknown, changes: readonly (readonly [Path, unknown])[]): string {
  const holder = { root: JSON.parse(JSON.stringify(root)) };
  for (const [path, value] of changes) {
    const steps = ['root', ...path];
    const name = steps.pop() as string;
    Object.defineProperty(partAt(holder, steps), name, { value, enumerable: true });
  }
  return JSON.stringify(holder.root);
}

/** Asks the schema how it reads the changes of an update. A schema cannot be inverted, so this is the only way. */
export class ReadBack {
  /** The columns in which new objects must store a repeated value. */
  readonly needed = new Set<string>();
  private readonly parse: (source: string) => unknown;
  private readonly stored: unknown;
  private readonly inputs = new Map<string, boolean>();
  private readonly ignored = new Set<string>();
  private root: Written | undefined;
  private conversions: Conversion[] = [];
  private probes: unknown[] | undefined;

  constructor(parse: (source: string) => unknown, stored: unknown) {
    this.parse = parse;
    this.stored = stored;
  }

  /** Tells whether the schema would read a stored field at this path. It ignores a field that it computes. */
  isInput(path: Path, value: unknown): boolean {
    const column = columnOf(path);
    const reads = (field: unknown) =>
      attempt(() => isSame(partAt(this.parse(replaced(this.stored, [[path, field]])), path), value));
    if (!this.inputs.has(column)) this.inputs.set(column, reads(value) === true && !reads([[]]));
    return this.inputs.get(column) === true;
  }

  /** @throws InvalidValueError unless the schema reads each change as it is meant */
  check(root: Written, source: string): void {
    [this.root, this.conversions, this.probes] = [root, [], undefined];
    this.checkPart(root, this.parse(source), { stored: [], read: [] });
    // One rejected output must not hide the other conversions. The items of a list are tried together.
    for (const group of Map.groupBy(this.conversions, ({ stored }) => columnOf(stored)).values())
      this.checkConversions(group);
  }

  private checkPart(part: Written, read: unknown, paths: Paths, parent?: Written): void {
    const { kind, wanted, place } = part;
    const isSupplied = place !== undefined && place.stored === undefined && place.value !== undefined;
    if (kind === 'kept') {
      // A change can end a conversion of its siblings, as when a fallback has replaced an invalid object.
      if (part.form !== undefined && !isSame(wanted, read) && isSame(part.form, read)) throw misread(paths.stored);
      return;
    }
    if (kind === 'hidden') {
      // Hidden data must not appear, as it could in another place or another variant of a union.
      if (read !== undefined) throw refusal(paths.stored);
      return;
    }
    if (isSupplied && (wanted === undefined || isContainer(wanted))) this.checkIndependent(paths, parent);
    if (wanted === undefined || isSame(wanted, read)) return;
    if (kind === 'same') throw misread(paths.stored);
    if (kind === 'omitted') this.checkOmitted(part, read, paths, parent as Written);
    else if (kind === 'object' && hasFields(read)) this.checkFields(part, read, paths);
    else if (kind === 'list' && Array.isArray(read) && read.length === part.parts?.size)
      this.checkItems(part, read, paths);
    else if (!isSame(part.form, wanted)) throw misread(paths.stored);
    else if (isSupplied && isIgnored(place, wanted, read)) throw misread(paths.stored);
    else this.conversions.push({ ...paths, part, output: read });
  }

  private checkOmitted(part: Written, read: unknown, paths: Paths, object: Written): void {
    const { former, isSuccessor } = part.repeated as Repeated;
    // The field follows the schema.
    if (isSuccessor && read !== undefined) return;
    const column = columnOf(paths.stored);
    if (this.needed.has(column) || this.ignored.has(column)) return;
    const oldPath = [...former.path, ...paths.stored.slice(-1)];
    const reads = (source: () => string, path: Path, value: unknown) =>
      attempt(() => isSame(partAt(this.parse(source()), path), value));
    const changes = Object.entries(object.form as Fields).filter(([name]) => former.parts.has(name));
    const inOldPlace = () =>
      replaced(this.stored, [[former.path, { ...(former.stored as Fields), ...Object.fromEntries(changes) }]]);
    // The schema ignores what is stored here. A renamed field follows hidden data instead.
    if (!former.hidesData && reads(() => replaced(this.root?.form, [[paths.stored, part.wanted]]), paths.read, read))
      this.ignored.add(column);
    // The cause is the schema of the new place, and not a changed field.
    else if (column !== columnOf(oldPath) && (read === undefined || reads(inOldPlace, oldPath, part.wanted)))
      this.needed.add(column);
    else throw refusal(paths.stored, 'the function may have set this computed value, or copied it');
  }

  private checkFields(object: Written, read: Fields, paths: Paths): void {
    for (const [name, part] of object.parts ?? []) {
      // As `put` does, an update stores a new field that the schema does not know.
      const isUnknown = part.place === undefined && !Object.hasOwn(read, name) && isSame(part.form, part.wanted);
      if (isUnknown) continue;
      const field = fieldOf(read, name);
      if (field === undefined && part.wanted !== undefined && !['kept', 'omitted'].includes(part.kind))
        throw misread([...paths.stored, name]);
      this.checkPart(part, field, below(paths, name), object);
    }
  }

  /** The schema may sort a list. So equal items are paired first. Several other objects need a proof of their order. */
  private checkItems(list: Written, read: readonly unknown[], paths: Paths): void {
    const items = [...(list.parts?.values() ?? [])];
    const [prints, readPrints] = [items.map(({ wanted }) => fingerprint(wanted)), read.map(fingerprint)];
    const moved = [...read.keys()].filter((i) => prints[i] !== readPrints[i]);
    const free = Map.groupBy(moved.toReversed(), (i) => readPrints[i]);
    const equals = prints.map((print, i) => (print === readPrints[i] ? i : free.get(print)?.pop()));
    const rest = [...free.values()].flat().sort((a, b) => b - a);
    const indexes =
      rest.length > 1 && read.some(isContainer)
        ? this.findPlaces(list, read, paths)
        : equals.map((index) => index ?? (rest.pop() as number));
    if (indexes.some((index, i) => index !== i)) {
      // If the schema converts an item into the twin of another, nothing tells which of the two to check.
      const twins = Map.groupBy(readPrints, (print) => print);
      const hasTwin = (index: number) => (twins.get(readPrints[index] as string)?.length ?? 0) > 1;
      if (indexes.some((index, i) => equals[i] === undefined && hasTwin(index))) throw misread(paths.stored);
      // A second sort changes nothing, unlike a second reversal.
      const sorted: unknown[] = [];
      for (const [i, index] of indexes.entries()) sorted[index] = items[i]?.form;
      const again = attempt(() => partAt(this.parse(replaced(this.root?.form, [[paths.stored, sorted]])), paths.read));
      if (equals.some((index) => index !== undefined && !isSame(partAt(again, [`${index}`]), read[index])))
        throw misread(paths.stored);
    }
    for (const [i, index] of indexes.entries())
      this.checkPart(items[i] as Written, read[index], below(paths, `${i}`, `${index}`));
  }

  /** Returns the index in the output for each stored item of a list. */
  private findPlaces(list: Written, read: readonly unknown[], paths: Paths): number[] {
    const forms: unknown[] = JSON.parse(JSON.stringify(list.form));
    const sources = storedItemsOf(forms, read);
    if (sources !== undefined) return indexesIn(sources, forms);
    const reversed = replaced(this.root?.form, [[paths.stored, forms.toReversed()]]);
    const again = attempt(() => partAt(this.parse(reversed), paths.read));
    if (!isSame(again, read.toReversed())) throw misread(paths.stored);
    return [...read.keys()];
  }

  /**
   * A conversion is harmless if a second one changes nothing, as with `trim`. It is also harmless if the function has
   * returned the stored form, which shows in its type. Otherwise, as with a change of the unit, nobody can tell which
   * form the program means.
   */
  private checkConversions(group: readonly Conversion[]): void {
    const changes = group.map(({ stored, output }) => [stored, output] as const);
    const again = attempt(() => ({ root: this.parse(replaced(this.root?.form, changes)) }));
    for (const { stored, read, part, output } of group) {
      const { wanted, place } = part;
      const hasOtherUnit = typeof wanted === 'number' && typeof output === 'number' && place?.hidesData === true;
      const isHarmless =
        again === undefined ? typeOf(wanted) !== typeOf(output) : isSame(partAt(again.root, read), output);
      if (hasOtherUnit || !isHarmless) throw misread(stored);
    }
    const [first] = group as [Conversion];
    if (first.stored.length > 0 && this.isConstant(first)) throw misread(first.stored);
  }

  /** Tells whether the output depends neither on the written field nor on its siblings, as a renamed default does. */
  private isConstant({ stored, read, output }: Conversion): boolean {
    const parent = stored.slice(0, -1);
    const readWith = (path: Path, value: unknown) =>
      attempt(() => ({ part: partAt(this.parse(replaced(this.root?.form, [[path, value]])), read) }));
    const own = readWith(stored, [[]]);
    if (own === undefined || !isSame(own.part, output)) return false;
    return Object.entries(partAt(this.root?.form, parent) as Fields).every(([name, sibling]) => {
      const other = isContainer(sibling) ? undefined : readWith([...parent, name], another(sibling));
      return other === undefined || isSame(other.part, output);
    });
  }

  /** Refuses if a part of the output depends on a hidden field of its object, as after a renaming. */
  private checkIndependent(paths: Paths, parent: Written | undefined): void {
    if (![...(parent?.parts?.values() ?? [])].some(({ kind }) => kind === 'hidden')) return;
    const strip = ({ kind, form, parts }: Written): unknown => {
      if (parts === undefined) return kind === 'hidden' ? undefined : form;
      const entries = [...parts].map(([name, part]) => [name, strip(part)] as const);
      return Array.isArray(form) ? entries.map(([, item]) => item) : Object.fromEntries(entries);
    };
    const root = this.root as Written;
    // The third output shows a random default.
    this.probes ??= [root.form, strip(root), root.form].map((form) => attempt(() => this.parse(JSON.stringify(form))));
    const [first, bare, again] = this.probes.map((output) => partAt(output, paths.read));
    if (this.probes[1] === undefined || (!isSame(first, bare) && isSame(first, again)))
      throw refusal(paths.stored, 'the schema computes it from other fields');
  }
}
