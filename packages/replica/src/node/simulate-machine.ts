import { performance } from 'node:perf_hooks';
import { inspect, isDeepStrictEqual } from 'node:util';
import { messageOf, type OptionRules, optionRules, readOptions, shareErrorClass } from '@quorate/base';
import { between, type RunSteps, sourceOf } from '@quorate/simulated-io';
import { runSteps } from '@quorate/simulated-io/node';
import type { Codec, Machine } from '../library/api.ts';
import { jsonCodec } from '../library/format/json-codec.ts';
import { invalid } from '../library/replica-error.ts';
import { codecRule } from '../library/settings.ts';
import { type Finding, MachineChecker } from '../simulation/machine-checker.ts';
import { proposeUnderFaults } from '../simulation/propose-under-faults.ts';
import { SimulatedReplicas } from '../simulation/simulated-replicas.ts';

/** The options of {@link simulateMachine}. */
export interface SimulationOptions<Command, Result, Snapshot> {
  /** The same seed gives the same commands and faults. */
  readonly seed: number;
  /** Creates a machine with the initial state. The simulation calls this function at each start of a node. */
  readonly machine: () => Machine<Command, Result, Snapshot>;
  /** Creates a command. `random` works like `Math.random`. */
  readonly command: (random: () => number) => Command;
  /** The number of commands: 300 by default. */
  readonly commands?: number | undefined;
  /** The number of nodes: 3 by default. */
  readonly nodes?: number | undefined;
  readonly codec?: Codec | undefined;
}

/** The statistics of a simulation that has found no fault. */
export interface SimulationSummary {
  readonly commands: number;
  readonly crashes: number;
  readonly partitions: number;
  readonly pauses: number;
  /** The number of restored snapshots. Snapshots of the initial state are not counted. */
  readonly restores: number;
}

/** A fault that the simulation has found in a machine. */
export class SimulationError extends Error {
  override readonly name = 'SimulationError';
  readonly seed: number;
  /** The nodes whose states differ, or the node that has failed. */
  readonly nodes: readonly string[];
  /**
   * The first command after which the fault appears. `position` is the position of this command, or 0 if the fault
   * appears before the first command.
   */
  readonly command: unknown;
  readonly position: number;

  constructor(seed: number, { nodes, position, text, values, cause }: Finding, command: unknown) {
    const when = position === 0 ? 'before the first command' : `after command ${position}, ${shown(command)}`;
    const difference = values === undefined ? '' : `\n${firstDifference(...values, 'value')}`;
    super(
      `seed ${seed}, node ${nodes.join(' and node ')}, ${when}: ${text}${difference}`,
      cause === undefined ? {} : { cause },
    );
    this.seed = seed;
    this.nodes = nodes;
    this.command = command;
    this.position = position;
  }
}
shareErrorClass(SimulationError, 'SimulationError');

const { func, integer, optional } = optionRules;
const rules: OptionRules<SimulationOptions<unknown, unknown, unknown>> = {
  seed: integer(0),
  machine: func,
  command: func,
  commands: optional(integer(1, 100_000)),
  nodes: optional(integer(2, 9)),
  codec: codecRule,
};

/** The real time for which the simulation waits for a promise of a machine. */
const waitMsMax = 10_000;
/** It changes every field of a date. */
const skewMs = ((400 * 24 + 1) * 3600 + 61) * 1000 + 1;

/**
 * Runs a machine on the real replica code, with simulated time, disks and network. The simulation causes crashes and
 * network partitions.
 * @throws SimulationError when the states of nodes differ or the machine fails
 */
export async function simulateMachine<Command, Result, Snapshot>(
  options: SimulationOptions<Command, Result, Snapshot>,
): Promise<SimulationSummary> {
  readOptions(options, rules, invalid);
  const { seed, machine, command, commands = 300, nodes = 3, codec = jsonCodec } = options;
  const checker = new MachineChecker({ codec, isEqual: isDeepStrictEqual, withSkew });
  const cluster = new SimulatedReplicas(
    {
      codec,
      runSteps: waitingFor(checker),
      machineOf: (id, clock) => checker.wrap(id, machine() as Machine, clock),
      onFailure: ({ id }, cause) =>
        checker.report({ nodes: [id], position: checker.commands.size, text: messageOf(cause), cause }),
    },
    seed,
    nodes,
  );
  const random = sourceOf(seed, 'commands');
  const work = proposeUnderFaults(
    cluster,
    Array.from({ length: commands }, () => command(() => between(random, 0, 1))),
  ).then(() => checker.restoreInOrder(cluster.hosts[0]?.id ?? '', machine() as Machine));
  let isOver = false;
  void Promise.allSettled([work]).then(() => {
    isOver = true;
  });
  await cluster.scheduler.run(() => isOver || checker.finding !== undefined, 60_000 + 1_000 * commands);
  const { finding } = checker;
  if (finding !== undefined) throw new SimulationError(seed, finding, checker.commands.get(finding.position));
  if (!isOver)
    throw new Error(`seed ${seed}: the cluster has applied only ${checker.commands.size} of ${commands} commands`);
  await work;
  return { commands, ...cluster.counts, restores: checker.restores };
}

function waitingFor(checker: MachineChecker): RunSteps {
  let steppedMs = performance.now();
  return (step) =>
    runSteps(() => {
      if (checker.pending > 0) {
        if (performance.now() - steppedMs < waitMsMax) return true;
        throw new Error(`snapshot or restore has not ended within ${waitMsMax} ms`);
      }
      steppedMs = performance.now();
      return step();
    });
}

/** The nodes apply a command within the same real millisecond, so a machine that reads the time would go unnoticed. */
function withSkew<Value>(instance: number, action: () => Value): Value {
  const real = globalThis.Date;
  const now = () => real.now() + ((instance % 16) + 1) * (instance % 2 === 0 ? skewMs : -skewMs);
  globalThis.Date = new Proxy(real, {
    get: (target, name) => (name === 'now' ? now : Reflect.get(target, name)),
    apply: () => new real(now()).toString(),
    construct: (target, args) => Reflect.construct(target, args.length === 0 ? [now()] : args),
  });
  try {
    return action();
  } finally {
    globalThis.Date = real;
  }
}

const shown = (value: unknown): string =>
  inspect(value, { breakLength: Number.POSITIVE_INFINITY, maxArrayLength: 10, maxStringLength: 100 });

function firstDifference(one: unknown, other: unknown, path: string): string {
  const [ones, others] = [one, other].map(partsOf);
  if (ones !== undefined && others !== undefined) {
    for (const key of new Set([...ones.keys(), ...others.keys()])) {
      const [a, b] = [ones.get(key), others.get(key)];
      if (!isDeepStrictEqual(a, b)) return firstDifference(a, b, `${path}[${shown(key)}]`);
    }
  }
  return `${path}: ${shown(one)} against ${shown(other)}`;
}

function partsOf(value: unknown): Map<unknown, unknown> | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  return new Map<unknown, unknown>(
    value instanceof Map || Array.isArray(value) ? value.entries() : Object.entries(value),
  );
}
