import { nextBelow, type Random } from '@quorate/base';
import type { Fault, Scenario } from '../scenario.ts';

/** The context that a fault script is drawn for. */
export interface ScriptContext {
  readonly random: Random;
  readonly scenario: Scenario;
  /** Draws a time at which clients are working. */
  readonly drawStartMs: () => number;
}

/** Faults that belong together, with the flags and scenario fields that they need. */
export interface FaultScript {
  readonly faults: readonly Fault[];
  readonly flags?: Readonly<Record<string, string | number>>;
  readonly overrides?: Partial<Scenario>;
}

/** Returns the scenario with the faults, flags and fields of the scripts. */
export function withScripts(scenario: Scenario, scripts: readonly FaultScript[]): Scenario {
  const flags = Object.assign({}, ...scripts.map((script) => script.flags ?? {})) as Record<string, string | number>;
  const faults = scripts.flatMap((script) =>
    script.faults.map((fault) => ({ ...fault, atMs: Math.max(0, fault.atMs) })),
  );
  return {
    ...Object.assign({}, scenario, ...scripts.map(({ overrides }) => overrides ?? {})),
    flags: scenario.flags.map((own) => withFlags(own, flags)),
    faults: [...scenario.faults, ...faults].sort((a, b) => a.atMs - b.atMs),
  };
}

export function withFlags(own: readonly string[], flags: Readonly<Record<string, string | number>>): string[] {
  const kept = own.filter((flag) => !Object.keys(flags).some((name) => flag.startsWith(`--${name}=`)));
  return [...kept, ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`)];
}

export function drawNode({ random, scenario }: ScriptContext): number {
  return nextBelow(random, scenario.members);
}

/** Settings with which even a slightly lagging member needs a snapshot. */
export function frequentSnapshots({ members }: Scenario) {
  return {
    flags: { 'snapshot-count': 5, 'snapshot-catchup-entries': 1 },
    overrides: { compactEveryEntries: Array.from({ length: members }, () => 5) },
  };
}

/** Settings with so much work that messages are always in flight. */
export function busyClients({ scenario }: ScriptContext) {
  return { clients: 7, thinkMs: 20, operations: 2 * scenario.operations };
}

export function fastDisks({ members }: Scenario) {
  return Array.from({ length: members }, () => ({ syncMs: 0.5, otherMs: 0.02 }));
}

/** Flags for election timeouts of 200 to 400 ms. */
export const shortElectionTimeouts = { 'heartbeat-interval': 20, 'election-timeout': 200 };
