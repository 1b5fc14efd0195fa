import { readFileSync } from 'node:fs';
import { endpointAddress, endpointProblem, printable } from '@quorate/text-formats';
import { keyPairOptions, verifyServerOptions } from '@quorate/tls/node';
import { loadDashboard } from 'quorate/parts';
import {
  type CommandTree,
  ExitError,
  exactArguments,
  exitCodes,
  type Invocation,
  type Program,
} from '../command-line/command.ts';
import { pageRulesOf } from '../command-line/cors-flag.ts';
import { type FlagValues, flag } from '../command-line/flag.ts';
import { listen } from '../command-line/listen.ts';
import { runCommand } from '../command-line/run-command.ts';
import { variableOf } from '../ctl/environment.ts';
import { Site, type Tls } from './site.ts';

export const tree: CommandTree = {
  program: 'quorate dashboard',
  help: { hidesRootFlags: false },
  root: {
    name: 'dashboard',
    summary: 'Serves the web dashboard for an etcd or Quorate cluster, until you stop the command',
    description:
      'Serves the web dashboard for an etcd or Quorate cluster, until you stop the command.\nWithout any flag for the connection, it reads ETCDCTL_ENDPOINTS, ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY.',
    flags: [
      flag('endpoints', 'strings', 'the client addresses of the members', { default: '127.0.0.1:2379' }),
      flag('listen-addr', 'string', 'the address at which the page is served', {
        default: '127.0.0.1:2390',
        suggestFor: ['port', 'p', 'host'],
      }),
      flag('cors', 'strings', 'further origins at which browsers may open the page, such as http://etcd.example.com'),
      flag('cert', 'string', 'the file with the client certificate for connections to the members'),
      flag('key', 'string', 'the file with the key of that client certificate'),
      flag('cacert', 'string', 'the file with the CA certificates that verify the members'),
      flag('insecure-skip-tls-verify', 'bool', 'accepts any certificate of the members, for tests'),
    ],
    argumentProblem: exactArguments(0),
    run: serve,
  },
};

/** Runs `quorate dashboard` with these arguments. @returns the exit code, while the server keeps the process alive */
export function runDashboard(args: readonly string[], program: Program): Promise<number> {
  return runCommand(tree, args, program);
}

async function serve({ program, flags }: Invocation): Promise<void> {
  const dashboard = await loadDashboard();
  if (dashboard === undefined) throw new ExitError(exitCodes.failure, 'this program does not contain the dashboard');
  addConnectionVariables(program, flags);
  const scheme = flags.isSet('cacert') || flags.isSet('cert') ? 'https' : 'http';
  const endpoints = flags.list('endpoints').map((endpoint) => urlOf(endpoint, scheme));
  const log = (line: string) => program.stderr.write(`${printable(line)}\n`);
  const site = new Site({ dashboard, log }, { endpoints, tls: tlsOf(flags), pageRules: pageRulesOf(flags) });
  const { server, link, user } = site;
  const url = `${await listen(server, flags.text('listen-addr'))}/dashboard/`;
  const use = user === undefined ? 'uses your certificate' : `signs in as "${printable(user.name)}"`;
  const linkLine = link === undefined ? '' : `Keep this link secret. It ${use}: ${url}?secret=${link.secret}\n`;
  program.stdout.write(`The dashboard is ready on ${url}. Stop: Ctrl-C.\n${linkLine}`);
}

/** The variables may describe another cluster than the flags, so the two are never mixed. */
function addConnectionVariables({ env }: Program, flags: FlagValues): void {
  const names = ['endpoints', 'cacert', 'cert', 'key'];
  if (names.some((name) => flags.isSet(name))) return;
  for (const name of names) {
    const text = env[variableOf({ name })] ?? '';
    if (text !== '') flags.set(name, text);
  }
}

function urlOf(endpoint: string, defaultScheme: string): URL {
  const address = endpointAddress(endpoint);
  if (address === undefined) throw new ExitError(exitCodes.badArguments, endpointProblem(endpoint));
  return new URL(`${/^\W*(https?):/i.exec(endpoint)?.[1] ?? defaultScheme}://${address}`);
}

function tlsOf(flags: FlagValues): Tls {
  const read = (name: string): Buffer | undefined => {
    const path = flags.text(name);
    return path === '' ? undefined : readFileSync(path);
  };
  try {
    const files = { ...keyPairOptions(read('cert'), read('key')), ...verifyServerOptions(read('cacert')) } as Tls;
    return { ...files, rejectUnauthorized: !flags.isOn('insecure-skip-tls-verify') };
  } catch (error) {
    throw new ExitError(exitCodes.badArguments, (error as Error).message, { cause: error });
  }
}
