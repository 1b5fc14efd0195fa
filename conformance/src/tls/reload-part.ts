import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { Child, type ClientVersion, type RunResult, type ServerKind, toolProgram } from '@quorate/harness';
import type { LeafFiles } from './certificates.ts';
import type { TlsFixture } from './client-parts.ts';
import { type ClientRun, certificateArgs } from './client-parts.ts';
import { etcdctl, launchSecure } from './secure-server.ts';

const EVENT_TIMEOUT_MS = 10_000;

/**
 * Replaces the certificate while a watch runs: new clients get the new certificate, and the watch receives their
 * writes.
 */
export async function runReloadPart(fixture: TlsFixture, run: ClientRun): Promise<void> {
  const { version, reference, options, report } = run;
  for (const kind of [reference, options.serverUnderTest]) {
    const name = `tls ${version}, reload of ${kind}`;
    if (name.includes(options.filter)) await report.check(name, () => reload(fixture, version, kind));
  }
}

async function reload(fixture: TlsFixture, version: ClientVersion, kind: ServerKind): Promise<void> {
  const installed: LeafFiles = { cert: join(fixture.folder, 'live.crt'), key: join(fixture.folder, 'live.key') };
  const install = (files: LeafFiles) => {
    copyFileSync(files.cert, installed.cert);
    copyFileSync(files.key, installed.key);
  };
  const [first, second] = [await fixture.authority.issue('first'), await fixture.other.issue('second')];
  install(first);
  const server = await launchSecure(kind, fixture.folder, certificateArgs(installed));
  const endpoint = `https://${server.endpoint}`;
  const runWithCa = (file: string, ...command: readonly string[]) =>
    etcdctl(version, endpoint, [`--cacert=${file}`, ...command]);
  const program = toolProgram('etcdctl', version);
  if (!program.found) throw new Error(program.reason);
  const watchArgs = [`--endpoints=${endpoint}`, `--cacert=${fixture.authority.file}`, 'watch', '--prefix', 'k'];
  const watch = new Child(program.command, [...program.args, ...watchArgs], { env: { ETCDCTL_API: '3' } });
  try {
    const expectEvent = async (value: string) => {
      const isReceived = await watch.waitForOutput(() => watch.stdout.includes(value), EVENT_TIMEOUT_MS);
      if (!isReceived) throw new Error(`the watch did not receive ${value}\n${watch.stdout}${watch.stderr}`);
    };
    // The watch may not be registered at the first write.
    for (let tries = 0; tries < 50 && !watch.stdout.includes('before'); tries++) {
      await expectExit(0, 'the first CA, before the change', runWithCa(fixture.authority.file, 'put', 'k', 'before'));
    }
    await expectEvent('before');
    install(second);
    await expectExit(0, 'the second CA, after the change', runWithCa(fixture.other.file, 'put', 'k2', 'after'));
    await expectExit(1, 'the first CA, after the change', runWithCa(fixture.authority.file, 'put', 'k3', 'never'));
    await expectEvent('after');
    install(first);
    await expectExit(0, 'the first CA, after the change back', runWithCa(fixture.authority.file, 'put', 'k4', 'again'));
    await expectEvent('again');
    if (watch.stdout.includes('never')) throw new Error('a rejected write was applied');
  } finally {
    watch.signal('SIGKILL');
    await watch.exited;
    await server.stop();
  }
}

async function expectExit(exit: number, title: string, running: Promise<RunResult>): Promise<void> {
  const result = await running;
  if (result.exit !== exit) throw new Error(`${title}: exit ${result.exit}\n${result.stderr}`);
}
