import { type Clock, delay, messageOf } from '@quorate/base';
import type { Codec, CodecUse, Machine } from '../library/api.ts';
import { decodeValue, viewValue } from '../library/format/values.ts';
import { type AnyIterator, isIsolated, isThenable, recordsOf } from '../library/state/snapshot-records.ts';

/** A fault of a machine. */
export interface Finding {
  readonly nodes: readonly string[];
  /** The position of the first command after which it shows; 0 before the first one. */
  readonly position: number;
  readonly text: string;
  /** The two values that differ. */
  readonly values?: readonly [unknown, unknown];
  readonly cause?: unknown;
}

export interface MachineCheckerDeps {
  readonly codec: Codec;
  readonly isEqual: (one: unknown, other: unknown) => boolean;
  /** Runs `action` with a wall clock that differs for each `instance`. */
  readonly withSkew: <Value>(instance: number, action: () => Value) => Value;
}

interface Observation {
  readonly node: string;
  /** The machine has started from a snapshot that contains commands. */
  readonly isRestored: boolean;
  readonly result: unknown;
  readonly state: unknown;
}

/** Records are read so much later that further commands are applied first. */
const recordDelayMs = 80;
const checkedRestoresMax = 10;

/** All machines of a simulation have one version. */
const infoOf = ({ version = 1 }: Machine, position: number) => ({ position, version, instance: '' });

const impure = 'apply may use the time, random numbers, or data outside of its machine';

/** Compares the result and the state of all machines after each command. */
export class MachineChecker {
  /** The commands by their positions. */
  readonly commands = new Map<number, unknown>();
  /** The one with the lowest position. */
  finding: Finding | undefined;
  /** The number of unsettled promises of machines. They may wait for real time, so the simulation waits for them. */
  pending = 0;
  restores = 0;
  private readonly deps: MachineCheckerDeps;
  private readonly first = new Map<number, Observation>();
  private instances = 0;
  private hasRecords = false;

  constructor(deps: MachineCheckerDeps) {
    this.deps = deps;
  }

  /** Returns the machine that a node runs in place of the user's. */
  wrap(node: string, machine: Machine, clock: Clock): Machine {
    const instance = this.instances++;
    /** It is undefined between a restore and the next command. */
    let applied: number | undefined;
    let isRestored = false;
    const failed = (method: string) => this.failed(node, method, applied ?? 0);
    return {
      version: machine.version,
      apply: (command, position, version, cluster) => {
        isRestored ||= applied === undefined && position > 1;
        applied = position;
        if (!this.commands.has(position)) this.commands.set(position, this.copy(command, 'command'));
        try {
          const result = this.deps.withSkew(instance, () => machine.apply(command, position, version, cluster));
          if (isThenable(result)) throw new TypeError('it must not return a promise');
          const seen = {
            node,
            isRestored,
            result: typeof result === 'object' && result ? this.copy(result, 'result') : result,
          };
          this.stateOf(machine, position)
            .then((state) => this.compare(position, { ...seen, state }), failed('snapshot'))
            .catch(() => {});
          return result;
        } catch (error) {
          return failed('apply')(error);
        }
      },
      snapshot: (info) => {
        const snapshot = machine.snapshot(info);
        const records = recordsOf(snapshot);
        if (records === undefined || !isIsolated(machine, snapshot as object)) return snapshot;
        return this.readLate(node, applied, records, clock);
      },
      restore: async (snapshot) => {
        applied = undefined;
        if ((await this.restore(node, machine, snapshot)) > 0) this.restores++;
      },
    };
  }

  /**
   * Restores some of the states in their order into one machine. The faults alone do not always make a node that has a
   * state get a later one.
   */
  async restoreInOrder(node: string, machine: Machine): Promise<void> {
    const step = Math.ceil(this.first.size / checkedRestoresMax);
    for (let position = 1; position <= this.first.size; position += step) {
      const state = this.first.get(position)?.state;
      const snapshot = this.hasRecords ? this.copies(state as unknown[]) : this.copy(state, 'snapshot');
      await this.restore(node, machine, snapshot);
    }
  }

  /** @returns the position of the snapshot */
  private async restore(node: string, machine: Machine, snapshot: unknown): Promise<number> {
    const records = recordsOf(snapshot);
    const given = records === undefined ? this.copy(snapshot, 'snapshot') : await this.drain(records);
    const argument = records === undefined ? snapshot : this.copies(given as unknown[]);
    const position = [...this.first].find(([, { state }]) => this.deps.isEqual(state, given))?.[0] ?? 0;
    await this.waitFor((async () => machine.restore(argument, infoOf(machine, position)))()).catch(
      this.failed(node, 'restore', position),
    );
    const state = await this.stateOf(machine, position).catch(this.failed(node, 'snapshot', position));
    const text = 'the state after restore is not that of its snapshot; restore must replace all of the old state';
    this.expectEqual([given, state], { nodes: [node], position, text });
    return position;
  }

  private failed(node: string, method: string, position: number): (cause: unknown) => never {
    return (cause) => {
      this.report({ nodes: [node], position, text: `${method} has failed: ${messageOf(cause)}`, cause });
      throw cause;
    };
  }

  report(finding: Finding): void {
    if (this.finding === undefined || finding.position < this.finding.position) this.finding = finding;
  }

  private compare(position: number, seen: Observation): void {
    const first = this.first.getOrInsertComputed(position, () => seen);
    // A node can differ from itself after a restart.
    const nodes = [...new Set([first.node, seen.node])];
    const cause = first.isRestored || seen.isRestored ? `snapshot may omit a part of the state, or ${impure}` : impure;
    this.expectEqual([first.result, seen.result], { nodes, position, text: `the results differ; ${cause}` });
    this.expectEqual([first.state, seen.state], { nodes, position, text: `the states differ; ${cause}` });
  }

  private expectEqual(values: readonly [unknown, unknown], finding: Finding): void {
    if (!this.deps.isEqual(...values)) this.report({ ...finding, values });
  }

  private async *readLate(
    node: string,
    position: number | undefined,
    records: AnyIterator,
    clock: Clock,
  ): AsyncGenerator<unknown> {
    const first = await this.waitFor(Promise.resolve(records.next()));
    await delay(clock, recordDelayMs);
    const state = await this.waitFor(this.drain(records, first));
    const text =
      'the records of a snapshot show later commands; this kind of snapshot must copy the state before its first record';
    if (position !== undefined)
      this.expectEqual([this.first.get(position)?.state, state], { nodes: [node], position, text });
    yield* state;
  }

  /** Reads the state at once, unless its records are asynchronous. */
  private async stateOf(machine: Machine, position: number): Promise<unknown> {
    const snapshot = machine.snapshot(infoOf(machine, position));
    const records = recordsOf(snapshot);
    this.hasRecords = records !== undefined;
    return records === undefined ? this.copy(snapshot, 'snapshot') : this.waitFor(this.drain(records));
  }

  private async drain(records: AnyIterator, first = records.next()): Promise<unknown[]> {
    const list: unknown[] = [];
    for (let next = first; ; next = records.next()) {
      const { done, value } = isThenable(next) ? await next : next;
      if (done) return list;
      list.push(this.copy(value, 'snapshot'));
    }
  }

  private async *copies(list: readonly unknown[]): AsyncGenerator<unknown> {
    for (const record of list) yield this.copy(record, 'snapshot');
  }

  private copy(value: unknown, use: CodecUse): unknown {
    return decodeValue(this.deps.codec, viewValue(this.deps.codec, value, use), use);
  }

  private waitFor<Value>(promise: Promise<Value>): Promise<Value> {
    this.pending++;
    return promise.finally(() => this.pending--);
  }
}
