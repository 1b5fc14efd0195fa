import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  prepareCluster,
  type RunningServer,
  type ServerKind,
  serverProgram,
  spawnServer,
  waitUntil,
  withScratchDirs,
} from '@quorate/harness';
import { makeCertificateShapes } from '@quorate/tls/testing';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import type { LeafFiles } from './certificates.ts';
import { certificateArgs, type TlsFixture } from './client-parts.ts';
import { etcdctl, rejections } from './secure-server.ts';

const REJECTION_TIMEOUT_MS = 20_000;

/** A cluster of three members with TLS. */
interface PeerPart {
  readonly name: string;
  /** The flags of each member. The others may reject the last one. */
  readonly args: readonly (readonly string[])[];
  /** The reason for which the others reject the last member; undefined when they accept it. */
  readonly rejection?: string;
  /** Members of etcd still connect to the last member, so it takes part in their cluster. */
  readonly isReachedByEtcd?: true;
}

/** Runs clusters of only the server under test, and mixed clusters with the real etcd in both majorities. */
export async function runPeerParts(fixture: TlsFixture, options: Options, report: Report): Promise<void> {
  const underTest = options.serverUnderTest;
  const usual: readonly (readonly ServerKind[])[] = [
    [underTest, underTest, underTest],
    [underTest, underTest, 'etcd37'],
  ];
  const slow: readonly (readonly ServerKind[])[] = [
    [underTest, 'etcd37', 'etcd37'],
    ['etcd37', 'etcd37', underTest],
    // The reference alone must give the expected result.
    ['etcd37', 'etcd37', 'etcd37'],
  ];
  const mixes = options.quick ? usual.slice(-1) : options.minutes === 0 ? usual : [...usual, ...slow];
  const parts = await makePeerParts(fixture);
  // The short form has one cluster that accepts its last member, and one that rejects it.
  const samples = [true, false].map((accepts) => parts.find(({ rejection }) => accepts === (rejection === undefined)));
  for (const part of parts.filter((one) => !options.quick || samples.includes(one))) {
    for (const kinds of mixes) {
      const name = `tls peers ${kinds.join(' ')}, ${part.name}`;
      if (!name.includes(options.filter)) continue;
      if (kinds.includes('etcd37') && report.lacks(name, serverProgram('etcd37'))) continue;
      await report.check(name, () => withScratchDirs(options.keep, () => runPeerPart(kinds, part)));
    }
  }
}

function pairArgs({ cert, key }: LeafFiles): string[] {
  return [`--peer-cert-file=${cert}`, `--peer-key-file=${key}`];
}

/** The CA file has only an intermediate. With cert-manager, the certificate file has the intermediate too. */
function intermediateParts(folder: string): PeerPart[] {
  return makeCertificateShapes((name) => /issuing_ca|intermediate as ca\.crt/.test(name)).map(
    ({ name, ca, owner }, i) => {
      const args = Object.entries({ 'trusted-ca': ca, cert: owner.cert, key: owner.key }).map(([flag, content]) => {
        const path = join(folder, `intermediate-${i}-${flag}.pem`);
        writeFileSync(path, content);
        return `--peer-${flag}-file=${path}`;
      });
      return { name, args: [args, args, args] };
    },
  );
}

async function makePeerParts({ folder, authority, other, server }: TlsFixture): Promise<PeerPart[]> {
  const ca = `--peer-trusted-ca-file=${authority.file}`;
  const common = [ca, '--peer-client-cert-auth'];
  const accepted = [...pairArgs(await authority.issue('peer', { commonName: 'member' })), ...common];
  const issueArgs = async (...leaf: Parameters<typeof authority.issue>) => [
    ...pairArgs(await authority.issue(...leaf)),
    ...common,
  ];
  const withThird = (third: readonly string[], both: readonly string[] = []) => [
    [...accepted, ...both],
    [...accepted, ...both],
    third,
  ];
  const serverUse = await authority.issue('peer-server', { usages: ['server'] });
  const clientUse = await authority.issue('peer-client', { usages: ['client'] });
  const split = [
    ...pairArgs(serverUse),
    ...[`--peer-client-cert-file=${clientUse.cert}`, `--peer-client-key-file=${clientUse.key}`],
    ...common,
  ];
  const metrics = '--listen-metrics-urls=https://127.0.0.1:0';
  // The parts use plain client URLs, so the CA of the clients verifies those of the metrics.
  const shared = (args: readonly string[]) =>
    Array.from({ length: 3 }, () => [
      ...args,
      ...certificateArgs(server),
      `--trusted-ca-file=${authority.file}`,
      metrics,
    ]);
  const foreign = [...pairArgs(await other.issue('peer-foreign')), ...common];
  const otherAddress = await issueArgs('peer-other-address', { hosts: ['10.9.8.7', '10.9.8.8'] });
  const crl = await authority.revoke('peers', ['0abc']);
  const revoked = await issueArgs('peer-revoked', { serialNumber: '0abc' });
  return [
    { name: 'one CA', args: [accepted, accepted, accepted] },
    ...intermediateParts(folder),
    { name: 'separate client certificates', args: [split, split, split] },
    { name: 'a CA that clients share', args: shared(accepted) },
    { name: 'a CA that clients share, and separate client certificates', args: shared(split) },
    { name: 'allowed common names', args: withThird(accepted, ['--peer-cert-allowed-cn=x,member']) },
    { name: 'self-signed certificates', args: Array.from({ length: 3 }, () => ['--peer-auto-tls']) },
    {
      name: 'a certificate of another CA',
      args: withThird(foreign),
      rejection: 'tls: failed to verify certificate: x509: certificate signed by unknown authority',
    },
    {
      name: 'another common name',
      args: withThird(await issueArgs('peer-unknown'), ['--peer-cert-allowed-cn=member']),
      rejection: 'client certificate authentication failed',
    },
    {
      name: 'a certificate for other addresses',
      args: withThird(otherAddress),
      rejection: 'x509: certificate is valid for 10.9.8.7, 10.9.8.8, not 127.0.0.1',
    },
    {
      name: 'a revoked certificate',
      args: withThird(revoked, [`--peer-crl-file=${crl}`]),
      rejection: 'transport: certificate serial 0abc revoked',
      // etcd applies the list only to incoming connections.
      isReachedByEtcd: true,
    },
  ];
}

async function runPeerPart(kinds: readonly ServerKind[], part: PeerPart): Promise<void> {
  const members = await prepareCluster(kinds, { peerScheme: 'https' });
  const servers = members.map((member, i) => spawnServer({ ...member, extraArgs: part.args[i] ?? [] }));
  try {
    const expected = part.rejection === undefined ? servers : servers.slice(0, -1);
    await Promise.all(expected.map((server) => server.waitHealthy()));
    await writeAndRead(expected);
    if (part.rejection !== undefined) await waitForRejection(expected, part.rejection);
    const last = servers.at(-1) as RunningServer;
    const isReached = part.isReachedByEtcd && expected.some(({ kind }) => kind !== 'quorate');
    if (part.rejection !== undefined && !isReached && (await last.isHealthy())) {
      throw new Error('the rejected member is healthy');
    }
  } catch (error) {
    const tails = servers.map((server) => `-- ${server.kind}\n${server.logTail(8)}`);
    throw new Error(`${errorText(error)}\n${tails.join('\n')}`);
  } finally {
    await Promise.all(servers.map((server) => server.kill()));
  }
}

/** Writes through each member and reads the value from all of them. */
async function writeAndRead(servers: readonly RunningServer[]): Promise<void> {
  for (const [i, writer] of servers.entries()) {
    const put = await etcdctl('3.7', writer.clientUrl, ['put', `key${i}`, `value${i}`]);
    if (put.exit !== 0) throw new Error(`${writer.kind} rejects a write: ${put.stderr}`);
    for (const reader of servers) {
      const get = await etcdctl('3.7', reader.clientUrl, ['get', `key${i}`, '--print-value-only']);
      if (get.stdout !== `value${i}\n`) throw new Error(`${reader.kind} reads ${get.stdout}${get.stderr}`);
    }
  }
}

function waitForRejection(servers: readonly RunningServer[], reason: string): Promise<void> {
  return waitUntil(`members to reject the last one: ${reason}`, REJECTION_TIMEOUT_MS, () =>
    servers.every((server) => rejections(server, 'peer').includes(reason)),
  );
}
