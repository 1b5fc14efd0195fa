import { readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { prepareCluster, type ServerKind, serverProgram, spawnServer, toolProgram, waitUntil } from '@quorate/harness';
import { type CertificateShape, makeCertificateShapes, serveShape } from '@quorate/tls/testing';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import type { TlsFixture } from './client-parts.ts';
import { READY_LINE } from './secure-server.ts';
import { type Dialer, dialersOf, peerArgs, type VerifierFiles, verifierOf } from './shape-dialers.ts';

const VERDICT_TIMEOUT_MS = 60_000;
/** A program connects to this many servers at a time, so that no handshake waits until it times out. */
const BATCH_SIZE = 40;

/** Each of these shapes needs another part of the rule: the options for OpenSSL, the checks of chains, or of names. */
const sample = [
  'only the intermediate is trusted',
  'only the leaf is trusted',
  'a sibling of the intermediate is trusted',
  'a root without basic constraints',
  'the host only as the common name',
];

interface ShapeRun {
  readonly shapes: readonly CertificateShape[];
  readonly files: VerifierFiles;
  /** The authority of the verifiers' own certificate. */
  readonly ownAuthority: Buffer;
  readonly report: Report;
}

/**
 * Checks the table of certificate shapes with etcd 3.7 and with the server under test. Both verify the certificates as
 * a server and as a client. Each must give the verdict of its column in the table.
 */
export async function runShapeParts(fixture: TlsFixture, options: Options, report: Report): Promise<void> {
  const kinds = new Set<ServerKind>(['etcd37']);
  if (options.serverUnderTest === 'quorate') kinds.add('quorate');
  const parts = [...kinds]
    .flatMap((kind) => [
      {
        name: `tls shapes, ${kind} verifies clients and peers`,
        work: (name: string, run: ShapeRun) => runListeners(name, kind, run),
      },
      ...dialersOf(kind).map((dialer) => ({
        name: `tls shapes, ${dialer.name} verifies servers`,
        work: (name: string, run: ShapeRun) => runDialer(name, dialer, run),
      })),
    ])
    .filter(({ name }) => name.includes(options.filter));
  if (parts.length === 0 || report.lacks('tls shapes', serverProgram('etcd37'), toolProgram('etcdctl', '3.7'))) return;
  const shapes = makeCertificateShapes();
  const ownAuthority = readFileSync(fixture.authority.file);
  // One file has the authorities of all shapes, so that one process can judge them all. etcd also connects to itself.
  const ca = join(fixture.folder, 'shapes.pem');
  writeFileSync(ca, [ownAuthority, ...shapes.map((shape) => shape.ca)].join('\n'));
  const run = { shapes, files: { ...fixture.server, ca }, ownAuthority, report };
  for (const { name, work } of parts) await report.guard(name, () => work(name, run));
  const different = shapes.filter((shape) =>
    (['server', 'client'] as const).some(
      (role) => shape.isAccepted('etcd', role) !== shape.isAccepted('quorate', role),
    ),
  );
  report.note(`tls shapes: ${shapes.length} shapes, of which ${different.length} have a known difference`);
}

function judge(report: Report, step: string, expected: boolean, actual: boolean): void {
  report.verdict(step, actual === expected ? [] : [`the certificate is ${actual ? 'accepted' : 'rejected'}`]);
}

async function runListeners(
  name: string,
  kind: ServerKind,
  { shapes, files, ownAuthority, report }: ShapeRun,
): Promise<void> {
  const extraArgs = [
    `--trusted-ca-file=${files.ca}`,
    `--cert-file=${files.cert}`,
    `--key-file=${files.key}`,
    ...peerArgs(files),
  ];
  const cluster = await prepareCluster([kind], { clientScheme: 'https', peerScheme: 'https', extraArgs });
  for (const server of cluster.map(spawnServer)) {
    try {
      await server.child.waitForLog(READY_LINE);
      for (const shape of shapes) {
        for (const [endpoint, port] of Object.entries({ client: server.clientPort, peer: server.peerPort })) {
          const expected = shape.isAccepted(verifierOf(kind), 'client');
          judge(
            report,
            `${name}: ${shape.name}, on the ${endpoint} port`,
            expected,
            await isServed(port, shape, ownAuthority),
          );
        }
      }
    } finally {
      await server.kill();
    }
  }
}

function isServed(port: number, { owner }: CertificateShape, ca: Buffer): Promise<boolean> {
  return new Promise((resolve) => {
    get({ host: '127.0.0.1', port, path: '/version', agent: false, ca, ...owner }, (response) => {
      resolve(response.resume().statusCode === 200);
    }).on('error', () => resolve(false));
  });
}

async function runDialer(name: string, dialer: Dialer, { shapes, files, report }: ShapeRun): Promise<void> {
  const chosen = dialer.takesOneUrl ? shapes.filter((shape) => sample.includes(shape.name)) : shapes;
  const size = dialer.takesOneUrl ? 1 : BATCH_SIZE;
  for (let start = 0; start < chosen.length; start += size) {
    const batch = chosen.slice(start, start + size);
    for (const [shape, isAccepted] of await verdictsOf(dialer, batch, files)) {
      judge(report, `${name}: ${shape.name}`, shape.isAccepted(dialer.verifier, 'server'), isAccepted);
    }
  }
}

async function verdictsOf(
  dialer: Dialer,
  shapes: readonly CertificateShape[],
  files: VerifierFiles,
): Promise<Map<CertificateShape, boolean>> {
  const verdicts = new Map<CertificateShape, boolean>();
  const servers = await Promise.all(
    shapes.map(async (shape) => {
      const server = await serveShape(shape);
      void server.isAccepted.then((isAccepted) => verdicts.set(shape, isAccepted));
      return server;
    }),
  );
  try {
    const running = await dialer.start(
      servers.map(({ url }) => url),
      files,
    );
    const isDone = () => verdicts.size === shapes.length;
    await waitUntil(`${dialer.name} to connect`, VERDICT_TIMEOUT_MS, isDone).finally(() => running.stop());
  } finally {
    for (const server of servers) server.close();
  }
  return verdicts;
}
