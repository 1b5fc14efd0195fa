import { parseArgs } from 'node:util';
import { type ScriptName, scriptNames } from '../faults/named-scripts.ts';

export const usage = `npm run sim -- [options]
  --client         runs the model test of the client library instead of scenarios
  --replica        runs the model test of the replica library
  --autopilot      runs the model test of the autopilot
  --backup         runs the model test of the continuous backup
  --disks          runs the model test of damaged files and their healing
  --slow           runs short scenarios with slow and dead members, and checks their times
  --limits         adds write limits and a small window of proposals to the scenarios
  --inexact        lets members learn late, never or wrongly of lost messages and connections
  --requests KIND  all: clients send every kind of request; basic: only the common kinds (the seed chooses)
  --seeds N        number of seeds to run (100)
  --from S         first seed (1)
  --minutes M      runs further seeds for M minutes instead of --seeds
  --seed S         runs one seed
  --scenario F     runs a scenario file: that of a failed run, or one of packages/simulator/scenarios
  --every-crash N  with --seed: repeats the run with a crash at every N-th disk operation and sent message
  --script NAME    only scenarios with this fault script: ${scriptNames.join(', ')}
  --operations N   operations of all clients in a run (400)
  --jobs N         threads (2)
  --trace          with --seed or --scenario: prints every event
  --stop           stops at the first violation, without shrinking its scenario
  --out FOLDER     folder for failing scenarios (simulator-failures)
Exit code: 0 without violations, 1 with violations, 2 for invalid options.`;

/** The options of the command line. */
export type Options = Readonly<ReturnType<typeof readOptions>>;

const options = {
  replica: { type: 'boolean', default: false },
  autopilot: { type: 'boolean', default: false },
  backup: { type: 'boolean', default: false },
  disks: { type: 'boolean', default: false },
  client: { type: 'boolean', default: false },
  slow: { type: 'boolean', default: false },
  limits: { type: 'boolean', default: false },
  inexact: { type: 'boolean', default: false },
  requests: { type: 'string' },
  seeds: { type: 'string', default: '100' },
  from: { type: 'string', default: '1' },
  minutes: { type: 'string' },
  seed: { type: 'string' },
  scenario: { type: 'string' },
  'every-crash': { type: 'string' },
  script: { type: 'string' },
  operations: { type: 'string', default: '400' },
  jobs: { type: 'string', default: '2' },
  trace: { type: 'boolean', default: false },
  stop: { type: 'boolean', default: false },
  out: { type: 'string', default: 'simulator-failures' },
  help: { type: 'boolean', short: 'h', default: false },
} as const;

/** @throws an error whose message is for the user */
export function readOptions(args: readonly string[]) {
  const { values } = parseArgs({ args: [...args], options });
  const { seed, minutes, scenario, trace, 'every-crash': everyCrash, ...rest } = values;
  if (seed !== undefined && scenario !== undefined) throw new Error('--seed and --scenario cannot be used together');
  const isModel = values.client || values.replica || values.autopilot || values.backup || values.disks;
  if (isModel && (scenario ?? everyCrash ?? values.script) !== undefined)
    throw new Error(
      '--autopilot, --backup, --disks, --replica or --client cannot be used with --scenario, --every-crash or --script',
    );
  if (values.slow && (isModel || (scenario ?? values.script) !== undefined))
    throw new Error('--slow cannot be used with a model test, --scenario or --script');
  for (const name of ['limits', 'inexact', 'requests'] as const) {
    if (values[name] && (isModel || values.slow || scenario !== undefined))
      throw new Error(`--${name} cannot be used with a model test, --slow or --scenario`);
  }
  if (trace && seed === undefined && scenario === undefined) throw new Error('--trace requires --seed or --scenario');
  if (everyCrash !== undefined && (seed === undefined || trace))
    throw new Error('--every-crash requires --seed, without --trace');
  return {
    ...rest,
    scenario,
    trace,
    seeds: count('seeds', values.seeds, 1),
    from: count('from', values.from, 0),
    operations: count('operations', values.operations, 1),
    jobs: count('jobs', values.jobs, 1),
    everyCrash: everyCrash === undefined ? undefined : count('every-crash', everyCrash, 1),
    requests: values.requests === undefined ? undefined : requestsOf(values.requests),
    script: values.script === undefined ? undefined : scriptOf(values.script),
    seed: seed === undefined ? undefined : count('seed', seed, 0),
    minutes: minutes === undefined ? undefined : duration(minutes),
  };
}

function count(name: string, text: string, min: number): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(value) || value < min)
    throw new Error(`--${name} requires an integer of at least ${min}, not '${text}'`);
  return value;
}

function requestsOf(text: string): 'all' | 'basic' {
  if (text !== 'all' && text !== 'basic') throw new Error(`--requests requires all or basic, not '${text}'`);
  return text;
}

function scriptOf(text: string): ScriptName {
  const script = scriptNames.find((name) => name === text);
  if (script === undefined) throw new Error(`--script requires one of ${scriptNames.join(', ')}, not '${text}'`);
  return script;
}

function duration(text: string): number {
  const value = Number(text);
  if (!/^\d*\.?\d+$/.test(text) || !(value > 0)) throw new Error(`--minutes requires a positive number, not '${text}'`);
  return value;
}
