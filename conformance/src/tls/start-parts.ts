import { prepareServer, type ServerKind, serverProgram, sleep, spawnServer } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import type { TlsFixture } from './client-parts.ts';
import { logLines } from './secure-server.ts';

const END_TIMEOUT_MS = 20_000;

interface Start {
  readonly name: string;
  readonly args: readonly string[];
}

/**
 * Checks starts that etcd rejects: Quorate must exit with the same status and the same reason, optionally followed by a
 * file name.
 */
export async function runStartParts(fixture: TlsFixture, options: Options, report: Report): Promise<void> {
  if (report.lacks('tls rejected starts', serverProgram('etcd37'))) return;
  for (const { name, args } of await rejectedStarts(fixture)) {
    const step = `tls rejected start, ${name}`;
    if (!step.includes(options.filter)) continue;
    await report.guard(step, async () => {
      const expected = await findExitReason('etcd37', args);
      const actual = await findExitReason(options.serverUnderTest, args);
      if (actual === expected || actual.startsWith(`${expected}: `)) report.pass(step);
      else report.fail(step, `expected ${expected}\ngot ${actual}`);
    });
  }
}

/** Returns the exit status and the last logged error. */
async function findExitReason(kind: ServerKind, args: readonly string[]): Promise<string> {
  const options = await prepareServer(kind);
  const { clientPort, peerPort } = options;
  const replaced = args.map((arg) => arg.replace('{client}', String(clientPort)).replace('{peer}', String(peerPort)));
  const server = spawnServer({ ...options, extraArgs: replaced });
  const exit = await Promise.race([server.child.expectExit(), sleep(END_TIMEOUT_MS)]);
  if (exit === undefined) {
    await server.kill();
    return 'keeps running';
  }
  const error = logLines(server).findLast((line) => line.error !== undefined)?.error ?? '';
  return `${exit} ${error}`.replaceAll(String(clientPort), '{client}').replaceAll(String(peerPort), '{peer}');
}

async function rejectedStarts(fixture: TlsFixture): Promise<Start[]> {
  const { server, authority, folder } = fixture;
  const other = await authority.issue('another');
  const clients = ['--listen-client-urls=https://127.0.0.1:{client}'];
  const peers = [
    ...['--listen-peer-urls=https://127.0.0.1:{peer}', '--initial-advertise-peer-urls=https://127.0.0.1:{peer}'],
    '--initial-cluster=node1=https://127.0.0.1:{peer}',
  ];
  const pair = [`--peer-cert-file=${server.cert}`, `--peer-key-file=${server.key}`];
  const peerCa = `--peer-trusted-ca-file=${authority.file}`;
  return [
    { name: 'https clients without a certificate', args: clients },
    { name: 'https peers without a certificate', args: peers },
    { name: 'a peer certificate without a key', args: [...peers, '--peer-cert-file=c'] },
    { name: 'a peer key without a certificate, with http', args: ['--peer-key-file=k'] },
    { name: 'a peer client key without a certificate', args: [...peers, ...pair, '--peer-client-key-file=k'] },
    {
      name: 'a peer key of another certificate',
      args: [...peers, `--peer-cert-file=${server.cert}`, `--peer-key-file=${other.key}`],
    },
    {
      name: 'a missing peer certificate file',
      args: [...peers, `--peer-cert-file=${folder}/none`, `--peer-key-file=${server.key}`],
    },
    { name: 'a missing peer CA file', args: [...peers, ...pair, `--peer-trusted-ca-file=${folder}/none`] },
    {
      name: 'both lists of allowed names',
      args: [...peers, ...pair, peerCa, '--peer-cert-allowed-cn=a,b', '--peer-cert-allowed-hostname=c,d'],
    },
    { name: 'an unknown cipher suite', args: ['--cipher-suites=TLS_AES_128_GCM_SHA256,nonsense'] },
    { name: 'an invalid minimum version', args: ['--tls-min-version=TLS1.1'] },
    { name: 'an invalid maximum version', args: ['--tls-max-version=1.3'] },
    {
      name: 'a minimum version above the maximum version',
      args: ['--tls-min-version=TLS1.3', '--tls-max-version=TLS1.2'],
    },
    { name: 'cipher suites with only TLS 1.3', args: ['--tls-min-version=TLS1.3', '--cipher-suites=nonsense'] },
    {
      name: 'a self-signed client certificate with a validity of 0',
      args: [...clients, '--auto-tls', '--self-signed-cert-validity=0'],
    },
    {
      name: 'a self-signed peer certificate with a validity of 0',
      args: [...peers, '--peer-auto-tls', '--self-signed-cert-validity=0'],
    },
  ];
}
