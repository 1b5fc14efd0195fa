import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { etcdAt, type ServerKind, serverKinds } from '@quorate/harness';
import type { Options } from './options.ts';
import { soakFlags, soakUsage } from './soak-options.ts';
import { type SuiteName, suites } from './suites.ts';

const suiteNames = Object.keys(suites) as SuiteName[];
const slowSuites = suiteNames.filter((name) => suites[name].isSlow);

export interface CommandLine extends Options {
  readonly suites: readonly SuiteName[];
}

export const usage = `usage: node conformance/src/main.ts [options]
  --suite a,b              ${suiteNames.join(', ')} or all (default: all but ${slowSuites.join(', ')})
  --server-under-test s    ${serverKinds.join(', ')} (default quorate)
  --reference s            the reference server of the gRPC suites (default etcd37)
  --client 3.4,3.7         etcdctl versions to run (default both; each has its own server as reference)
  --tools t                3.7 or quorate: the etcdctl and etcdutl of the suite upstream (default 3.7)
  --filter text            only step files and gRPC parts whose name contains text
  --only p                 chart, controllers, kubeadm, leader, load, memory, scenario or speed: one part of the suite kubernetes
  --dns-seconds n          lifetime of DNS records in the suite kubernetes (default 6)
  --seed n                 seed of the random suites, or the word random (default 1)
  --operations n           random operations of the suites grpc and agreement (default 6000)
  --rounds n               rounds of the suites kill, replica, full-disk and power-cuts, and damages of each group in the suite damage (default 20)
  --faults n               faults of the suite twin (default 200)
  --etcd-every n           the suite damage runs etcd and bbolt surgery on every nth damage (default 10; 0 for none)
${soakUsage}
  --minutes n              duration of the suites chaos, partition, client, robustness, guards, monitoring, autopilot-soak, leader-soak and production-soak; above 0 it also selects the full form of mixed and tls
  --memory-mib n           memory cap of the member that gets the expensive requests of the suite guards (default 512)
  --no-cgroup              the suite guards caps the memory with --memory-limit, even if it can create a cgroup
  --open-with a,b          servers that must open the data directory after a kill (default etcd34,etcd35,etcd37)
  --mix-with a,b           other servers of the suites mixed, agreement and twin, also etcd36, releases such as etcd-3.5.21, and paths of any etcd (default of mixed: etcd34,etcd35,etcd37)
  --previous path          bin/quorate of an earlier release, which the suites autopilot and backup upgrade from
  --fault name             the suite robustness injects only this fault, such as MemberReplace, --rounds times
  --verbose                print each step that passed
  --quick                  run only the CI tests of the suites grpc, auth, tls, mixed, lease-times, kill, upstream, robustness, mistakes, autopilot, backup, agreement, damage, full-disk, power-cuts, guards and twin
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
  if (/^etcd-3\.\d+\.\d+$/.test(value)) return value as ServerKind;
  return /[/\\]/.test(value) ? etcdAt(value) : oneOf(value, [...serverKinds, 'etcd36'], 'mix-with');
}

function parseInteger(value: string, option: string): number {
  const number = Number(value);
  if (!Number.isSafeInteger(number) || number < 0) throw new Error(`--${option} needs an integer of 0 or more`);
  return number;
}

function parseNumber(value: string, option: string, least: 'above 0' | 'of 0 or more' = 'above 0'): number {
  const number = Number(value);
  if (number > 0 || (number === 0 && least !== 'above 0')) return number;
  throw new Error(`--${option} needs a number ${least}`);
}

/** Parses the command line. Returns undefined when only the help was requested. */
export function parseOptions(args: readonly string[]): CommandLine | undefined {
  const { values } = parseArgs({
    args: [...args],
    strict: true,
    options: {
      suite: { type: 'string', default: suiteNames.filter((name) => !slowSuites.includes(name)).join(',') },
      'server-under-test': { type: 'string', default: 'quorate' },
      reference: { type: 'string', default: 'etcd37' },
      client: { type: 'string', default: '3.4,3.7' },
      tools: { type: 'string', default: '3.7' },
      only: { type: 'string' },
      'dns-seconds': { type: 'string', default: '6' },
      filter: { type: 'string', default: '' },
      // This option has no effect, but scripts may still pass it.
      later: { type: 'boolean', default: false },
      seed: { type: 'string', default: '1' },
      operations: { type: 'string', default: '6000' },
      rounds: { type: 'string', default: '20' },
      faults: { type: 'string', default: '200' },
      'etcd-every': { type: 'string', default: '10' },
      ...soakFlags,
      minutes: { type: 'string', default: '0' },
      'memory-mib': { type: 'string', default: '512' },
      'no-cgroup': { type: 'boolean', default: false },
      'open-with': { type: 'string', default: 'etcd34,etcd35,etcd37' },
      'mix-with': { type: 'string' },
      fault: { type: 'string' },
      previous: { type: 'string' },
      verbose: { type: 'boolean', default: false },
      keep: { type: 'boolean', default: false },
      quick: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return undefined;
  if (!(Number(values['dns-seconds']) >= 0)) throw new Error('--dns-seconds needs a number of 0 or more');
  return {
    // `upkeep` is the former name of a suite, which scripts may still use.
    suites:
      values.suite === 'all'
        ? suiteNames
        : parseList(values.suite.replace('upkeep', 'maintenance'), suiteNames, 'suite'),
    serverUnderTest: oneOf(values['server-under-test'], serverKinds, 'server-under-test'),
    reference: oneOf(values.reference, serverKinds, 'reference'),
    clients: parseList(values.client, ['3.4', '3.7'] as const, 'client'),
    tools: oneOf(values.tools, ['3.7', 'quorate'] as const, 'tools'),
    dnsSeconds: Number(values['dns-seconds']),
    filter:
      values.only === undefined
        ? values.filter || (values['only-sqlite'] ? 'sqlite' : '')
        : oneOf(
            values.only,
            ['chart', 'controllers', 'kubeadm', 'leader', 'load', 'memory', 'scenario', 'speed'],
            'only',
          ),
    verbose: values.verbose,
    keep: values.keep,
    quick: values.quick,
    seed: values.seed === 'random' ? randomInt(2 ** 32) : parseInteger(values.seed, 'seed'),
    operations: parseInteger(values.operations, 'operations'),
    rounds: parseInteger(values.rounds, 'rounds'),
    faults: parseInteger(values.faults, 'faults'),
    etcdEvery: parseInteger(values['etcd-every'], 'etcd-every'),
    autopilotSoak: {
      faultMs: 1000 * parseNumber(values['fault-seconds'], 'fault-seconds'),
      liveBytes: 1e6 * parseNumber(values['live-megabytes'], 'live-megabytes'),
      quotaBytes: 1e6 * parseNumber(values['quota-megabytes'], 'quota-megabytes'),
      quotas: parseNumber(values.quotas, 'quotas'),
    },
    backupSoak: {
      seconds: parseInteger(values.seconds, 'seconds'),
      revisions: parseInteger(values.revisions, 'revisions'),
      encrypt: values.encrypt === true,
    },
    programs: { etcd: values.etcd, server: values.server, seaweedfs: values.seaweedfs },
    megabytes: parseNumber(values.megabytes, 'megabytes', 'of 0 or more'),
    minutes: parseNumber(values.minutes, 'minutes', 'of 0 or more'),
    memoryBytes: Math.round(2 ** 20 * parseNumber(values['memory-mib'], 'memory-mib')),
    mayUseCgroup: !values['no-cgroup'],
    openWith: parseList(values['open-with'], serverKinds, 'open-with'),
    mixWith: values['mix-with']
      ?.split(',')
      .filter((item) => item !== '')
      .map(parseMixed),
    fault: values.fault,
    previous: values.previous,
  };
}
