import { launchFresh, type RunResult, removeScratchDir, run, type ServerKind, scratchDir } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { runInterruptedWatches } from './interrupted-watches.ts';
import { type ClientProgram, goProgram, javaProgram, prepare, pythonProgram, rustProgram } from './programs.ts';

// Runs client libraries of other languages. A small program in each language prints `ok NAME` or `fail NAME: why` for
// each of its checks. Each check must pass with the real etcd first, and then with the server under test. Two more
// programs put a high load on one connection: a server may slow them down, but must not reject requests or close
// streams.

const CHECK_TIMEOUT_MS = 4 * 60_000;

interface Client {
  readonly name: string;
  /** The program of the checks; its last argument is host:port. */
  readonly program: ClientProgram;
  /** Parses the output of the check, when it is not one line per check. */
  readonly parse?: (result: RunResult) => Outcome;
}

/** Maps the name of a check to its error; undefined for a passed check. */
type Outcome = ReadonlyMap<string, string | undefined>;

/** etcd's load tool prints errors after its figures, and exits with status 0 anyway. */
function parseLoadResult({ stdout, exit }: RunResult): Outcome {
  const errors = stdout.indexOf('Error distribution');
  const isDone = exit === 0 && stdout.includes('Requests/sec');
  const problem = errors >= 0 ? stdout.slice(errors) : isDone ? undefined : `status ${exit}: ${stdout.slice(-500)}`;
  return new Map([['300,000 puts on one connection', problem]]);
}

const clients: readonly Client[] = [
  { name: 'Go clientv3', program: goProgram('clientcheck') },
  { name: 'Go clientv3 3.5', program: goProgram('clientcheck35') },
  { name: 'Go clientv3, busy', program: goProgram('busyclient', 'all') },
  {
    name: "etcd's load tool",
    program: goProgram('benchmark', 'put', '--conns=1', '--clients=100', '--total=300000', '--endpoints'),
    parse: parseLoadResult,
  },
  { name: 'Python aetcd and etcd3gw', program: pythonProgram('check.py') },
  { name: 'Rust etcd-client', program: rustProgram('quorate-client-check') },
  { name: 'Java jetcd', program: javaProgram('ClientCheck') },
];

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
    const { command, args } = client.program;
    const result = await run(command, [...args, server.endpoint], { timeoutMs: CHECK_TIMEOUT_MS });
    return (client.parse ?? parseChecks)(result);
  } finally {
    await server.stop();
    removeScratchDir(parent);
  }
}

async function runClient(client: Client, options: Options, report: Report): Promise<void> {
  const problem = await prepare(client.program);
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
  await runInterruptedWatches(options, report);
}
