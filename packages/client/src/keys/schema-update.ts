import { attempt } from '@quorate/base';
import { InvalidValueError } from '../errors.ts';
import { findEditedSections, storedFormOf } from './default-sections.ts';
import { hasFields, isSame, partAt } from './fingerprint.ts';
import { type Call, describeChanges, type Lineage, Marks } from './marks.ts';
import { Merge } from './merge.ts';
import { hasPart, idOf, isPlain, isTracedObject, type Origin, Origins } from './origins.ts';
import { Owners } from './owners.ts';
import { ReadBack, refusal, replaced } from './read-back.ts';

export interface SchemaUpdateDeps {
  /** Validates a JSON text, and returns the output of the schema. */
  readonly parse: (source: string) => unknown;
  readonly stringify: (value: unknown) => string;
}

export interface UpdateCalls<Value> {
  /** The program's function. */
  readonly change: (value: Value | undefined) => Promise<Value>;
  /** Resolves when `Date.now()` has changed. */
  readonly whenClockHasTicked: () => Promise<void>;
}

interface Result {
  /** The result of the last call of the function. */
  readonly value: unknown;
  readonly source: string;
}

/** Matches a date, or a number of milliseconds since 1970. */
const time = /\b[12]\d{12}\b|\b20\d\d-/;

type Change = UpdateCalls<unknown>['change'];

const callWith = async (change: Change, origins: Origins): Promise<Call> => ({
  origins,
  result: await change(origins.root.value),
});
const isOpaque = ({ value, parts }: Origin): boolean => hasFields(value) && !isPlain(value) && parts.size === 0;

/**
 * One `update` with a schema. The program changes the output of the schema, but the cluster stores its input.
 *
 * A call on plain values is the truth. {@link Owners} finds the stored form of each object of its result, {@link Merge}
 * applies the changed fields to these forms, and {@link ReadBack} checks how the schema reads them. Calls on marked
 * values happen only if hidden data is in doubt, and tell which new object is the copy of which old one.
 */
export class SchemaUpdate {
  private readonly deps: SchemaUpdateDeps;
  private source: string;
  private stored: unknown;
  private readonly firstOutput: unknown;
  private readonly origins: Origins;

  constructor(deps: SchemaUpdateDeps, source: string) {
    this.deps = deps;
    this.source = source;
    this.firstOutput = deps.parse(source);
    this.stored = JSON.parse(source);
    this.origins = this.trace();
  }

  get given(): unknown {
    return this.origins.root.value;
  }

  /** Returns the text to store for the result of a single call with {@link given}. It refuses in doubt. */
  apply(result: unknown): string {
    return this.write({ origins: this.origins, result }).source;
  }

  /** @throws InvalidValueError, and the errors of the function */
  async run({ change, whenClockHasTicked }: UpdateCalls<unknown>): Promise<Result> {
    let { origins } = this;
    // Two reads within a millisecond do not show that a default is the current time.
    if (
      hasPart(origins.root, ({ stored, print, isUnstable }) => stored === undefined && !isUnstable && time.test(print))
    ) {
      await whenClockHasTicked();
      origins = this.trace();
    }
    const first = await callWith(change, origins);
    guard(() => this.storeEditedSections(first));
    const owners = guard(() => new Owners(first));
    if (!owners.isInDoubt) return this.write(first);
    const { call, lineage } = await this.learnOwners(change, first, [...owners.gone, ...owners.moved]);
    return this.write(call, lineage);
  }

  private storeEditedSections(call: Call, parent = call.origins.root): void {
    const { parse } = this.deps;
    for (const section of findEditedSections(call.origins, parent, partAt(call.result, parent.path))) {
      const form = storedFormOf(parse, this.stored, section, partAt(this.firstOutput, section.path));
      if (form === undefined) continue;
      this.source = replaced(this.stored, [[section.path, form]]);
      this.stored = JSON.parse(this.source);
      call.origins.adopt(section, form);
      this.storeEditedSections(call, section);
    }
  }

  private trace(): Origins {
    return new Origins(this.stored, this.deps.parse(this.source), this.firstOutput);
  }

  /**
   * Marks can disturb a function that lists the fields of an object, or compares objects. So each further call has
   * fewer marks. The last one marks only the objects around the others.
   */
  private async learnOwners(
    change: Change,
    first: Call,
    doubtful: readonly Origin[],
  ): Promise<{ call: Call; lineage?: Lineage }> {
    const parents = new Set(doubtful.flatMap(({ path }) => path.map((_, length) => idOf(path.slice(0, length)))));
    const outer = doubtful.filter(({ path }) => parents.has(idOf(path)));
    for (const [marked, survivesClones] of [
      [doubtful, true],
      [doubtful, false],
      [outer, false],
    ] as const) {
      const found = marked.length === 0 ? undefined : await this.callWithMarks(change, marked, survivesClones);
      if (found === undefined || found.changes !== describeChanges(first, found.lineage)) continue;
      // A program may remember values from the last call of its function, so that call has no marks.
      const call = await callWith(change, this.trace());
      if (found.changes !== guard(() => describeChanges(call, found.lineage))) throw differs();
      return { call, lineage: found.lineage };
    }
    // Either the marks have disturbed the function, or it has a state, as when it empties a queue.
    const last = await callWith(change, this.trace()).catch(() => undefined);
    if (last === undefined || !isSame(last.result, first.result)) throw differs();
    return { call: last };
  }

  /** Returns undefined if the function fails. */
  private async callWithMarks(change: Change, marked: readonly Origin[], survivesClones: boolean) {
    const [origins, marks] = [this.trace(), new Marks()];
    for (const { path, hidesData, parts } of marked) {
      const origin = origins.objects.get(idOf(path));
      // A function is likely to list the fields of a record of objects.
      const isRecord = !hidesData && [...parts.values()].every(isTracedObject);
      if (origin !== undefined) marks.add(origin, survivesClones && !isRecord);
    }
    try {
      const call = await callWith(change, origins);
      const lineage = marks.find(call.result);
      return { lineage, changes: describeChanges(call, lineage) };
    } catch {
      return undefined;
    } finally {
      marks.remove();
    }
  }

  private write(call: Call, lineage?: Lineage): Result {
    return guard(() => {
      const owners = new Owners(call);
      owners.assign(lineage);
      const source = this.merge(call, owners, true);
      const { root } = call.origins;
      if (hasPart(root, isOpaque) && isSame(JSON.parse(source), this.stored))
        throw refusal([], 'a change of private fields does not show');
      return { value: call.result, source };
    });
  }

  private merge(call: Call, owners: Owners, movesForms: boolean): string {
    const { parse, stringify } = this.deps;
    const readBack = new ReadBack(parse, this.stored);
    const { needed } = readBack;
    const create = () => new Merge(call, owners, readBack, movesForms);
    const isValid = () => attempt(() => [parse(stringify(create().run().form))]);
    for (;;) {
      const merge = create();
      const written = merge.run();
      const [source, { size }] = [stringify(written.form), needed];
      try {
        readBack.check(written, source);
        if (needed.size === size) return source;
      } catch (error) {
        // The schema may require some of the omitted fields.
        const suspects = isValid() ? [] : [...merge.omitted];
        for (const column of suspects) needed.add(column);
        const helps = isValid();
        for (const column of suspects) if (needed.delete(column) && helps && !isValid()) needed.add(column);
        if (needed.size > size) continue;
        // The new place of an object may have another schema.
        if (movesForms && merge.hasMoves) return this.merge(call, owners, false);
        throw error;
      }
    }
  }
}

const differs = (): Error => refusal([], 'the function changes other fields in each call');

/** Gives the errors of a step a message that helps. */
function guard<Result>(step: () => Result): Result {
  try {
    return step();
  } catch (error) {
    if (error instanceof RangeError) throw new InvalidValueError('the value contains itself', { cause: error });
    if (!(error instanceof InvalidValueError && error.cause)) throw error;
    throw new InvalidValueError(`${error.message}; if the schema converts values, use updateStored`, error);
  }
}
