import {
  type ClientVersion,
  type RunningServer,
  referenceOf,
  scratchDir,
  serverProgram,
  toolProgram,
} from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { CertificateAuthority } from './certificates.ts';
import { type ClientCase, type ClientPart, type ClientRun, makeClientParts, type TlsFixture } from './client-parts.ts';
import { runIdentityPart } from './identity-part.ts';
import { runPeerParts } from './peer-parts.ts';
import { runReloadPart } from './reload-part.ts';
import { etcdctl, handshake, launchSecure, outcomeText, rejections } from './secure-server.ts';
import { runShapeParts } from './shape-parts.ts';
import { runStartParts } from './start-parts.ts';

/** Compares TLS on client and peer ports with the real etcd, with the same certificates. */
export async function runTlsSuite(options: Options, report: Report): Promise<void> {
  const folder = scratchDir('tls');
  const authority = await CertificateAuthority.create(folder, 'authority');
  const other = await CertificateAuthority.create(folder, 'other-authority');
  const [server, client] = [await authority.issue('server'), await authority.issue('client')];
  const fixture: TlsFixture = { folder, authority, other, server, client };
  const parts = await makeClientParts(fixture);
  for (const version of options.quick ? options.clients.slice(-1) : options.clients) {
    const reference = referenceOf(version);
    if (report.lacks(`tls with etcdctl ${version}`, serverProgram(reference), toolProgram('etcdctl', version)))
      continue;
    const run = { version, reference, options, report };
    for (const part of parts) {
      const name = `tls ${version}, ${part.name}`;
      if (!name.includes(options.filter) || (part.needs37 && version === '3.4')) continue;
      await runClientPart(name, part, folder, run);
    }
    await runIdentityPart(fixture, run);
    await runReloadPart(fixture, run);
  }
  await runStartParts(fixture, options, report);
  await runPeerParts(fixture, options, report);
  if (!options.quick) await runShapeParts(fixture, options, report);
}

async function runClientPart(name: string, part: ClientPart, folder: string, run: ClientRun): Promise<void> {
  const { version, reference, options, report } = run;
  const servers: RunningServer[] = [];
  try {
    for (const kind of [reference, options.serverUnderTest]) {
      servers.push(await launchSecure(kind, folder, part.args));
    }
    const [referenceServer, serverUnderTest] = servers as [RunningServer, RunningServer];
    // The cases run concurrently, because each rejected client retries until its timeout.
    await Promise.all(
      part.cases.map(async (clientCase) => {
        const [expected, actual] = await Promise.all([
          runCase(clientCase, referenceServer, version),
          runCase(clientCase, serverUnderTest, version),
        ]);
        const step = `${name}: ${clientCase.name}`;
        if (expected.works !== clientCase.works) report.fail(step, `the reference: ${expected.text}`);
        else if (actual.text === expected.text) report.pass(step);
        else report.fail(step, `expected ${expected.text}\ngot ${actual.text}`);
      }),
    );
    // The texts of some reasons differ in version 3.4.
    if (version === '3.7' && !part.logsNothing) compareRejections(name, referenceServer, serverUnderTest, report);
  } catch (error) {
    report.fail(name, errorText(error));
  } finally {
    for (const server of servers) await server.stop();
  }
}

function compareRejections(name: string, reference: RunningServer, underTest: RunningServer, report: Report): void {
  const [expected, actual] = [rejections(reference, 'client'), rejections(underTest, 'client')];
  const step = `${name}: reasons in the log`;
  if (expected.join('\n') === actual.join('\n')) report.pass(step);
  else report.fail(step, `expected\n${expected.join('\n')}\ngot\n${actual.join('\n')}`);
}

interface Outcome {
  readonly works: boolean;
  readonly text: string;
}

async function runCase(clientCase: ClientCase, server: RunningServer, version: ClientVersion): Promise<Outcome> {
  if ('handshake' in clientCase) {
    const agreed = await handshake(server.clientPort, clientCase.handshake);
    return { works: agreed !== 'rejected', text: agreed };
  }
  const endpoint = `${clientCase.scheme ?? 'https'}://${server.endpoint}`;
  const result = await etcdctl(version, endpoint, [...clientCase.flags, 'put', 'key', 'value']);
  return { works: result.exit === 0, text: outcomeText(result) };
}
