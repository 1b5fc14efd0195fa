import { parseArgs } from 'node:util';
import { type ClientVersion, etcdAt, type ServerKind, serverKinds, type ToolVersion } from '@quorate/harness';

const suiteNames = [
  'etcdctl',
  'ctl',
  'grpc',
  'watch',
  'auth',
  'gateway',
  'metrics',
  'etcd3',
  'clients',
  'client',
  'proxy',
  'flags',
  'start',
  'kill',
  'mistakes',
  'autopilot',
  'backup',
  'chaos',
  'partition',
  'mixed',
  'maintenance',
  'tls',
  'tracing',
  'dashboard',
  'upstream',
  'robustness',
] as const;
export type SuiteName = (typeof suiteNames)[number];
/** Long suites, which run only when `--suite` names them. */
const slowSuites: readonly SuiteName[] = [
  'clients',
  'client',
  'kill',
  'mistakes',
  'autopilot',
  'backup',
  'dashboard',
  'upstream',
  'robustness',
];

export interface Options {
  readonly suites: readonly SuiteName[];
  readonly serverUnderTest: ServerKind;
  readonly reference: ServerKind;
  readonly clients: readonly ClientVersion[];
  /** The tools that the suite `upstream` uses. */
  readonly tools: ToolVersion;
  /** Runs only the step files or groups whose name contains this text. */
  readonly filter: string;
  readonly verbose: boolean;
  readonly keep: boolean;
  /** Runs only the tests of the suites `upstream`, `robustness`, `mistakes`, `autopilot` and `backup` that CI runs. */
  readonly quick: boolean;
  readonly seed: number;
  readonly operations: number;
  readonly rounds: number;
  /** The duration of the cluster suites; 0 selects their quick form. */
  readonly minutes: number;
  readonly openWith: readonly ServerKind[];
  readonly mixWith: readonly ServerKind[];
  /** The command of an earlier release, which the suites `autopilot` and `backup` upgrade from. */
  readonly previous: string | undefined;
}

export const usage = `usage: node conformance/dist/main.js [options]
  --suite a,b              ${suiteNames.join(', ')} (default: all but ${slowSuites.join(', ')})
  --server-under-test s    ${serverKinds.join(', ')} (default quorate)
  --reference s            the reference server of the gRPC suites (default etcd37)
  --client 3.4,3.7         etcdctl versions to run (default both; each has its own server as reference)
  --tools t                3.7 or quorate: the etcdctl and etcdutl of the suite upstream (default 3.7)
  --filter text            only step files and gRPC parts whose name contains text
  --seed n                 seed of the random suites (default 1)
  --operations n           random operations of the gRPC suite (default 6000)
  --rounds n               rounds of the kill suite (default 20)
  --minutes n              duration of the chaos, partition, client and robustness suites; 0, the default, selects the quick form of all cluster suites
  --open-with a,b          servers that must open the data directory after a kill (default etcd34,etcd35,etcd37)
  --mix-with a,b           other servers of the mixed suite, also etcd36 and paths of any etcd (default etcd34,etcd35,etcd37)
  --previous path          bin/quorate of an earlier release, which the suites autopilot and backup upgrade from
  --verbose                print each step that passed
  --quick                  run only the CI tests of the suites upstream, robustness, mistakes, autopilot and backup
  --keep                   keep scratch directories
  --help`;

function oneOf<T extends string>(value: string, allowed: readonly T[], option: string): T {
  const found = allowed.find((candidate) => candidate === value);
  if (found === undefined) throw new Error(`--${option}: "${value}" is not one of ${allowed.join(', ')}`);
  return found;
}

function parseList<T extends string>(value: string, allowed: readonly T[], option: string): T[] {
  return value
    .split(',')
    .filter((item) => item !== '')
    .map((item) => oneOf(item, allowed, option));
}

function parseMixed(value: string): ServerKind {
  return /[/\\]/.test(value) ? etcdAt(value) : oneOf(value, [...serverKinds, 'etcd36'], 'mix-with');
}

function parseInteger(value: string, option: string): number {
  const number = Number(value);
  if (!Number.isSafeInteger(number) || number < 0) throw new Error(`--${option} needs an integer of 0 or more`);
  return number;
}

/**
 * Returns the references. With the newest etcd, the oldest supported version is a reference too, in suites that know
 * its expected differences.
 */
export function referencesOf({ reference }: Options): readonly ServerKind[] {
  return reference === 'etcd37' ? ['etcd37', 'etcd34'] : [reference];
}

/** Parses the command line. Returns undefined when only the help was requested. */
export function parseOptions(args: readonly string[]): Options | undefined {
  const { values } = parseArgs({
    args: [...args],
    strict: true,
    options: {
      suite: { type: 'string', default: suiteNames.filter((name) => !slowSuites.includes(name)).join(',') },
      'server-under-test': { type: 'string', default: 'quorate' },
      reference: { type: 'string', default: 'etcd37' },
      client: { type: 'string', default: '3.4,3.7' },
      tools: { type: 'string', default: '3.7' },
      filter: { type: 'string', default: '' },
      // This option has no effect, but scripts may still pass it.
      later: { type: 'boolean', default: false },
      seed: { type: 'string', default: '1' },
      operations: { type: 'string', default: '6000' },
      rounds: { type: 'string', default: '20' },
      minutes: { type: 'string', default: '0' },
      'open-with': { type: 'string', default: 'etcd34,etcd35,etcd37' },
      'mix-with': { type: 'string', default: 'etcd34,etcd35,etcd37' },
      previous: { type: 'string' },
      verbose: { type: 'boolean', default: false },
      keep: { type: 'boolean', default: false },
      quick: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return undefined;
  return {
    // `upkeep` is the former name of a suite, which scripts may still use.
    suites: parseList(values.suite.replace('upkeep', 'maintenance'), suiteNames, 'suite'),
    serverUnderTest: oneOf(values['server-under-test'], serverKinds, 'server-under-test'),
    reference: oneOf(values.reference, serverKinds, 'reference'),
    clients: parseList(values.client, ['3.4', '3.7'] as const, 'client'),
    tools: oneOf(values.tools, ['3.7', 'quorate'] as const, 'tools'),
    filter: values.filter,
    verbose: values.verbose,
    keep: values.keep,
    quick: values.quick,
    seed: parseInteger(values.seed, 'seed'),
    operations: parseInteger(values.operations, 'operations'),
    rounds: parseInteger(values.rounds, 'rounds'),
    minutes: parseInteger(values.minutes, 'minutes'),
    openWith: parseList(values['open-with'], serverKinds, 'open-with'),
    mixWith: values['mix-with']
      .split(',')
      .filter((item) => item !== '')
      .map(parseMixed),
    previous: values.previous,
  };
}
