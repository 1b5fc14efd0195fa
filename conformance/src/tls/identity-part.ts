import type { RunningServer, RunResult } from '@quorate/harness';
import { errorText } from '../support/text.ts';
import type { LeafFiles } from './certificates.ts';
import type { TlsFixture } from './client-parts.ts';
import { type ClientRun, certificateArgs } from './client-parts.ts';
import { etcdctl, launchSecure, outcomeText } from './secure-server.ts';

interface Step {
  readonly user: string;
  readonly command: readonly string[];
  /** The expected result of the reference. */
  readonly works: boolean;
}

const step = (user: string, works: boolean, command: string): Step => ({ user, works, command: command.split(' ') });

/** The user of a client is the common name of its certificate while authentication is enabled. */
const steps: readonly Step[] = [
  step('alice', true, 'user add root:secret'),
  step('alice', true, 'user grant-role root root'),
  step('alice', true, 'user add alice --no-password'),
  step('alice', true, 'role add reader'),
  step('alice', true, 'role grant-permission reader read a'),
  step('alice', true, 'user grant-role alice reader'),
  step('alice', true, 'put a 1'),
  step('alice', true, 'auth enable'),
  step('alice', true, 'get a'),
  step('alice', false, 'get b'),
  step('alice', false, 'put a 2'),
  step('alice', false, 'user add bob:secret'),
  step('root', true, 'put a 3'),
  step('root', true, 'user get alice'),
  step('unknown', false, 'get a'),
  step('unnamed', false, 'get a'),
  // A user name with a password takes precedence over the certificate.
  step('alice', true, 'put a 4 --user=root:secret'),
  step('root', false, 'put a 5 --user=root:wrong'),
  step('root', true, 'auth disable'),
  step('unknown', true, 'get a'),
];

/** Runs the same steps on both servers, with the same client certificates. */
export async function runIdentityPart(fixture: TlsFixture, run: ClientRun): Promise<void> {
  const { version, reference, options, report } = run;
  const name = `tls ${version}, common names as users`;
  if (!name.includes(options.filter)) return;
  const { authority, server, folder } = fixture;
  const clients = new Map<string, LeafFiles>();
  for (const user of ['alice', 'root', 'unknown', 'unnamed']) {
    clients.set(user, await authority.issue(`user-${user}`, { commonName: user === 'unnamed' ? '' : user }));
  }
  const args = [...certificateArgs(server), '--client-cert-auth', `--trusted-ca-file=${authority.file}`];
  const servers: RunningServer[] = [];
  try {
    for (const kind of [reference, options.serverUnderTest]) servers.push(await launchSecure(kind, folder, args));
    for (const { user, command, works } of steps) {
      const { cert, key } = clients.get(user) as LeafFiles;
      const flags = [`--cacert=${authority.file}`, `--cert=${cert}`, `--key=${key}`];
      const runCommand = ({ endpoint }: RunningServer) =>
        etcdctl(version, `https://${endpoint}`, [...flags, ...command]);
      const [expected, actual] = (await Promise.all(servers.map(runCommand))) as [RunResult, RunResult];
      const title = `${name}: ${user}: ${command.join(' ')}`;
      if ((expected.exit === 0) !== works) report.fail(title, `the reference: ${outcomeText(expected)}`);
      else if (outcomeText(actual) === outcomeText(expected)) report.pass(title);
      else report.fail(title, `expected ${outcomeText(expected)}\ngot ${outcomeText(actual)}`);
    }
  } catch (error) {
    report.fail(name, errorText(error));
  } finally {
    for (const one of servers) await one.stop();
  }
}
