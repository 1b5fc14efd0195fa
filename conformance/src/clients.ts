import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import {
  conformanceDir,
  launchFresh,
  onPath,
  type RunResult,
  removeScratchDir,
  run,
  type ServerKind,
  scratchDir,
} from '@quorate/harness';
import type { Options } from './options.ts';
import type { Report } from './support/report.ts';

// Runs client libraries of other languages. A small program in each language prints `ok NAME` or `fail NAME: why` for
// each of its checks. Each check must pass with the real etcd first, and then with the server under test. Two more
// programs put a high load on one connection: a server may slow them down, but must not reject requests or close
// streams.

const PREPARE_TIMEOUT_MS = 15 * 60_000;
const CHECK_TIMEOUT_MS = 4 * 60_000;
const sources = join(conformanceDir, 'clients');
const binDir = join(conformanceDir, '.bin');
const builtDir = join(binDir, 'clients');

interface Command {
  readonly command: string;
  readonly args: readonly string[];
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
}

interface Client {
  readonly name: string;
  /** Programs that must be on the PATH for the preparation. */
  readonly needs: readonly string[];
  /** Commands that download and build the client; they are fast when this was done before. */
  readonly prepare: readonly Command[];
  /** The command of the checks; its last argument is host:port. */
  readonly check: Command;
  /** Parses the output of the check, when it is not one line per check. */
  readonly parse?: (result: RunResult) => Outcome;
}

/** Maps the name of a check to its error; undefined for a passed check. */
type Outcome = ReadonlyMap<string, string | undefined>;

function buildGo(name: string): Command {
  return { command: process.execPath, args: [join(conformanceDir, 'scripts', 'build-go.mjs'), name] };
}

/** etcd's load tool prints errors after its figures, and exits with status 0 anyway. */
function parseLoadResult({ stdout, exit }: RunResult): Outcome {
  const errors = stdout.indexOf('Error distribution');
  const isDone = exit === 0 && stdout.includes('Requests/sec');
  const problem = errors >= 0 ? stdout.slice(errors) : isDone ? undefined : `status ${exit}: ${stdout.slice(-500)}`;
  return new Map([['300,000 puts on one connection', problem]]);
}

const python = join(builtDir, 'python');
const rust = join(builtDir, 'rust');
const java = join(builtDir, 'java');
export const javaClassPath = `${join(java, 'classes')}:${join(java, 'dependency', '*')}`;

const jetcd: Client = {
  name: 'Java jetcd',
  needs: ['java', 'mvn'],
  prepare: [
    {
      command: 'mvn',
      args: ['--quiet', '--batch-mode', `-DbuildDirectory=${java}`, 'package'],
      cwd: join(sources, 'java'),
    },
  ],
  check: {
    command: 'java',
    args: ['-cp', javaClassPath, 'dev.quorate.check.ClientCheck'],
  },
};

const clients: readonly Client[] = [
  {
    name: 'Go clientv3',
    needs: ['go'],
    prepare: [buildGo('clientcheck')],
    check: { command: join(binDir, 'clientcheck'), args: [] },
  },
  {
    name: 'Go clientv3, busy',
    needs: ['go'],
    prepare: [buildGo('busyclient')],
    check: { command: join(binDir, 'busyclient'), args: ['all'] },
  },
  {
    name: "etcd's load tool",
    needs: ['go'],
    prepare: [buildGo('benchmark')],
    check: {
      command: join(binDir, 'benchmark'),
      args: ['put', '--conns=1', '--clients=100', '--total=300000', '--endpoints'],
    },
    parse: parseLoadResult,
  },
  {
    name: 'Python aetcd and etcd3gw',
    needs: ['python3'],
    prepare: [
      { command: 'python3', args: ['-m', 'venv', python] },
      {
        command: join(python, 'bin', 'pip'),
        args: ['install', '--quiet', '--requirement', join(sources, 'python', 'requirements.txt')],
      },
    ],
    check: { command: join(python, 'bin', 'python'), args: [join(sources, 'python', 'check.py')] },
  },
  {
    name: 'Rust etcd-client',
    // The build reads .proto files.
    needs: ['cargo', 'protoc'],
    prepare: [
      {
        command: 'cargo',
        args: ['build', '--quiet', '--locked'],
        cwd: join(sources, 'rust'),
        env: { CARGO_TARGET_DIR: rust },
      },
    ],
    check: { command: join(rust, 'debug', 'quorate-client-check'), args: [] },
  },
  jetcd,
];

/** Prepares a client. Returns the reason when it is not available here. */
async function prepare(client: Client): Promise<string | undefined> {
  const missing = client.needs.filter((program) => onPath(program) === undefined);
  if (missing.length > 0) return `${missing.join(' and ')} not on the PATH`;
  mkdirSync(builtDir, { recursive: true });
  for (const { command, args, cwd, env } of client.prepare) {
    const { exit, stdout, stderr } = await run(command, args, { cwd, env, timeoutMs: PREPARE_TIMEOUT_MS });
    if (exit !== 0)
      return `${command} exited with ${exit}: ${`${stdout}${stderr}`.trim().split('\n').slice(-5).join('\n')}`;
  }
  return undefined;
}

export const prepareJava = (): Promise<string | undefined> => prepare(jetcd);

function parseChecks({ exit, stdout, stderr }: RunResult): Outcome {
  const outcome = new Map<string, string | undefined>();
  for (const line of stdout.split('\n')) {
    const [, passed] = /^ok ([^:]*)/.exec(line) ?? [];
    if (passed !== undefined) outcome.set(passed, undefined);
    const [, name, why] = /^fail ([^:]*): (.*)$/.exec(line) ?? [];
    if (name !== undefined) outcome.set(name, why);
  }
  const failed = [...outcome.values()].some((why) => why !== undefined);
  if (outcome.size === 0 || (exit !== 0 && !failed))
    outcome.set('exit status', `status ${exit}: ${stderr.slice(-2000)}`);
  return outcome;
}

async function checkWith(client: Client, kind: ServerKind): Promise<Outcome> {
  const parent = scratchDir('clients');
  const server = await launchFresh(kind, parent);
  try {
    const { command, args } = client.check;
    const result = await run(command, [...args, server.endpoint], { timeoutMs: CHECK_TIMEOUT_MS });
    return (client.parse ?? parseChecks)(result);
  } finally {
    await server.stop();
    removeScratchDir(parent);
  }
}

async function runClient(client: Client, options: Options, report: Report): Promise<void> {
  const problem = await prepare(client);
  if (problem !== undefined) {
    report.missing(`clients: ${client.name}`, problem);
    return;
  }
  const expected = await checkWith(client, options.reference);
  const found = await checkWith(client, options.serverUnderTest);
  for (const name of new Set([...expected.keys(), ...found.keys()])) {
    const title = `clients: ${client.name}: ${name}`;
    if (!expected.has(name) || expected.get(name) !== undefined) {
      report.fail(title, `with ${options.reference}: ${expected.get(name) ?? 'not checked'}`);
    } else if (!found.has(name) || found.get(name) !== undefined) {
      report.fail(title, found.get(name) ?? 'not checked');
    } else report.pass(title);
  }
}

export async function runClientsSuite(options: Options, report: Report): Promise<void> {
  for (const client of clients) {
    if (client.name.toLowerCase().includes(options.filter.toLowerCase())) await runClient(client, options, report);
  }
}
