import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { etcdserverpb } from '@quorate/api';
import { noMetrics, silentLogger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { NodeClock, NodeRandom } from '@quorate/base/node';
import {
  type ClientVersion,
  freePorts,
  type RunningServer,
  referenceOf,
  scratchDir,
  serverProgram,
  skipWithout,
  spawnServer,
  waitUntil,
} from '@quorate/harness';
import { type Entry, MessageType } from '@quorate/raft';
import { TlsMaterial } from '@quorate/tls/node';
import { Authority, CertificateFolder, tlsSettings } from '@quorate/tls/testing';
import { makePeerClient } from '../client/http-peer-client.ts';
import type { PeerDialer } from '../peer-http.ts';
import { type ListeningPeerTransport, makePeerTransport } from '../peer-transport.ts';
import { type Bootstrap, makeBootstrap } from '../testing/bootstrap.ts';
import { RaftMember } from '../testing/raft-member.ts';
import { NodePeerDialer } from './node-peer-dialer.ts';
import { listenPeers, type PeerListener } from './peer-listener.ts';

const clock = new NodeClock();
const waitMs = 30_000;
const files = new CertificateFolder();
after(() => files.remove());

interface Certificates {
  readonly tls: TlsMaterial;
  readonly flags: readonly string[];
}

interface PairOptions {
  readonly dialerOf?: (dialer: PeerDialer) => PeerDialer;
  readonly certificates?: Certificates;
}

function peerUrls([, etcdPort, ourPort]: readonly [number, number, number], certificates: Certificates | undefined) {
  const scheme = certificates === undefined ? 'http' : 'https';
  return { a: `${scheme}://127.0.0.1:${etcdPort}`, b: `${scheme}://127.0.0.1:${ourPort}` };
}

function secured(certificates: Certificates | undefined): { readonly tls?: TlsMaterial } {
  return certificates === undefined ? {} : { tls: certificates.tls };
}

/** Creates one certificate that both members use as server and as client. */
async function makeCertificates(): Promise<Certificates> {
  const authority = new Authority();
  const trustedCaFile = files.write(authority.certificate);
  const { certFile, keyFile } = authority.issueFiles(files, { commonName: 'peer' });
  const settings = tlsSettings({ certFile, keyFile, trustedCaFile, clientCertAuth: true });
  return {
    tls: await TlsMaterial.open(silentLogger, settings, { dials: true }),
    flags: [
      ...['--peer-cert-file', certFile, '--peer-key-file', keyFile],
      ...['--peer-trusted-ca-file', trustedCaFile, '--peer-client-cert-auth'],
    ],
  };
}

/** A cluster of two members: "a" is a real etcd, and "b" is our transport with a raft node. */
class MixedPair {
  readonly member: RaftMember;
  readonly transport: ListeningPeerTransport;
  readonly etcdId: bigint;
  readonly etcd: RunningServer;
  private readonly listener: PeerListener;
  private readonly dialer: NodePeerDialer;

  private constructor(parts: {
    version: ClientVersion;
    bootstrap: Bootstrap;
    listener: PeerListener;
    ports: readonly [number, number, number];
    dialerOf: (dialer: PeerDialer) => PeerDialer;
    certificates: Certificates | undefined;
  }) {
    const { bootstrap, certificates, listener, ports } = parts;
    const [clientPort, peerPort] = ports;
    const urls = peerUrls(ports, certificates);
    const idOf = (name: string) => bootstrap.members.find((member) => member.name === name)?.id as bigint;
    this.etcdId = idOf('a');
    this.listener = listener;
    this.member = new RaftMember({ memberId: idOf('b'), bootstrap, clock, random: new NodeRandom() });
    this.dialer = new NodePeerDialer({ dialTimeoutMs: 2000, ...secured(certificates) });
    this.transport = makePeerTransport(
      { clock, logger: silentLogger, metrics: noMetrics, dialer: parts.dialerOf(this.dialer) },
      { serverVersion: parts.version === '3.4' ? '3.4.23' : '3.7.1', peerUrls: [urls.b] },
      this.member,
      this.member,
    );
    listener.serve(this.transport.handler);
    this.transport.setPeer(this.etcdId, [urls.a]);
    this.member.start(this.transport);
    const initialCluster = `a=${urls.a},b=${urls.b}`;
    this.etcd = spawnServer({
      kind: referenceOf(parts.version),
      dataDir: scratchDir('peers'),
      clientPort,
      peerPort,
      membership: { name: 'a', peerUrl: urls.a, initialCluster, initialClusterState: 'new', token: 'tok' },
      extraArgs: ['--logger=zap', ...(certificates?.flags ?? [])],
    });
  }

  static async start(version: ClientVersion, options: PairOptions = {}): Promise<MixedPair> {
    const { certificates, dialerOf = (dialer: PeerDialer) => dialer } = options;
    const ports = (await freePorts(3)) as [number, number, number];
    const urls = peerUrls(ports, certificates);
    const listener = await listenPeers([urls.b], { logger: silentLogger, ...secured(certificates) });
    const bootstrap = makeBootstrap({ a: urls.a, b: urls.b }, 'tok');
    return new MixedPair({ version, bootstrap, listener, ports, dialerOf, certificates });
  }

  async stop(): Promise<void> {
    this.member.stop();
    await this.transport.stop();
    this.dialer.close();
    await this.etcd.kill();
    await this.listener.close();
  }

  logged(text: string): boolean {
    return this.etcd.child.log.includes(text);
  }

  get(key: string): Promise<string | undefined> {
    return this.etcd.get(key, { serializable: true });
  }

  async electsEtcd(): Promise<void> {
    await waitUntil('etcd leads', waitMs, () => this.member.leader === this.etcdId);
    this.member.tick();
    await this.etcd.waitHealthy();
  }

  async takesLeadership(): Promise<void> {
    this.member.requestLeadership();
    await waitUntil('our member leads', waitMs, () => this.member.isLeader);
  }

  proposePut(key: string, value: string): void {
    const { InternalRaftRequest, PutRequest } = etcdserverpb;
    const put = PutRequest.create({ key: utf8ToBytes(key), value: utf8ToBytes(value) });
    const header = etcdserverpb.RequestHeader.create({ id: 77n });
    this.member.propose(InternalRaftRequest.encode(InternalRaftRequest.create({ header, put })));
  }

  appliedKeys(): string[] {
    return this.member.applied.map(putKey).filter((key) => key !== '');
  }
}

function putKey(entry: Entry): string {
  try {
    const { put } = etcdserverpb.InternalRaftRequest.decode(entry.data);
    return put === undefined ? '' : utf8FromBytes(put.key);
  } catch {
    return '';
  }
}

/** Runs a test with a pair in which etcd leads. The error of a failure includes the last log lines of etcd. */
async function withPair(
  version: ClientVersion,
  options: PairOptions,
  run: (pair: MixedPair) => Promise<void>,
): Promise<void> {
  const pair = await MixedPair.start(version, options);
  try {
    await pair.electsEtcd();
    await run(pair);
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${pair.etcd.logTail(25)}`, { cause: error });
  } finally {
    await pair.stop();
  }
}

for (const version of ['3.4', '3.7'] as const) {
  const skip = skipWithout(serverProgram(referenceOf(version)));
  describe(`our transport with a real etcd ${version}`, { skip, timeout: 120_000 }, () => {
    test('sends entries in both directions while either member leads', async () => {
      await withPair(version, {}, async (pair) => {
        const { member } = pair;
        for (let i = 0; i < 20; i++) await pair.etcd.put(`etcd-leads-${i}`, 'x'.repeat(i * 100));
        await waitUntil('all of its puts are applied here', waitMs, () => pair.appliedKeys().length === 20);
        pair.proposePut('forwarded-by-us', 'y');
        await waitUntil('what we forwarded is there', waitMs, async () => (await pair.get('forwarded-by-us')) === 'y');
        assert.ok(member.count(MessageType.MsgHeartbeat) > 0);

        await pair.takesLeadership();
        for (let i = 0; i < 20; i++) await pair.etcd.put(`we-lead-${i}`, 'z'.repeat(i * 100));
        assert.ok(member.count(MessageType.MsgProp) >= 20, 'its puts are forwarded to us');
        for (let i = 0; i < 200; i++) pair.proposePut(`own-${i}`, 'w'.repeat(i));
        await waitUntil('our own puts are there', waitMs, async () => (await pair.get('own-199')) === 'w'.repeat(199));
        assert.equal(await pair.get('we-lead-19'), 'z'.repeat(1900));
        assert.equal(pair.appliedKeys().length, 20 + 1 + 20 + 200);

        assert.ok(pair.logged('peer became active'));
        assert.ok(pair.logged('established TCP streaming connection with remote peer'));
        assert.ok(!pair.logged('lost TCP streaming connection with remote peer'), 'no stream broke');
      });
    });

    test("keeps an idle stream open for longer than etcd's read timeout of 5 s", async () => {
      await withPair(version, {}, async (pair) => {
        const startMs = clock.nowMs();
        await waitUntil('6 s are over', waitMs, () => clock.nowMs() - startMs > 6_000);
        await pair.etcd.put('k', 'v');
        assert.ok(!pair.logged('lost TCP streaming connection with remote peer'));
        assert.ok(!pair.logged('prober detected unhealthy status'), 'its probes succeed');
        assert.ok(pair.transport.activeSince(pair.etcdId) !== undefined);
      });
    });

    test('receives messages by POST if it opens no streams', async () => {
      const withoutStreams = (dialer: PeerDialer): PeerDialer => ({
        request: (request, fresh) => dialer.request(request, fresh),
        upload: (request, body) => dialer.upload(request, body),
        openStream: () => ({ cancel() {} }),
      });
      await withPair(version, { dialerOf: withoutStreams }, async (pair) => {
        await pair.etcd.put('k', 'v');
        await waitUntil('the put is applied here', waitMs, () => pair.appliedKeys().includes('k'));
      });
    });

    test('works over TLS, with a certificate for each member', async () => {
      await withPair(version, { certificates: await makeCertificates() }, async (pair) => {
        await pair.etcd.put('etcd-leads', 'x');
        await waitUntil('the put is applied here', waitMs, () => pair.appliedKeys().includes('etcd-leads'));
        await pair.takesLeadership();
        await pair.etcd.put('we-lead', 'y');
        assert.equal(await pair.get('we-lead'), 'y');
        assert.ok(!pair.logged('rejected connection'));
      });
    });

    test('serves and sends the other requests between members', async () => {
      await withPair(version, {}, async (pair) => {
        await pair.etcd.put('foo', 'bar');
        const client = makePeerClient({ clock, dialer: new NodePeerDialer({ dialTimeoutMs: 1000 }) });
        const { id, peerUrls } = pair.member.members().find((member) => member.id === pair.etcdId) ?? assert.fail();
        const url = peerUrls[0] as string;
        const { clusterId, members } = await client.members(url, 5000);
        assert.equal(clusterId, pair.member.clusterId);
        assert.deepEqual(
          members.map((member) => member.id),
          pair.member.members().map((member) => member.id),
        );
        assert.match((await client.version(url, 5000)).server, new RegExp(`^${version.replace('.', '\\.')}\\.`));
        assert.equal(await client.isDowngradeEnabled(url, 5000), false);
        const hash = await client.hashKeys(url, 2, clusterId, 5000);
        assert.deepEqual([hash.revision, hash.hash, hash.compactRevision], [2, 3_305_255_506, -1]);
        if (version === '3.7')
          await assert.rejects(client.hashKeys(url, 99, clusterId, 5000), {
            code: 'peer/refused',
            message: /future revision/,
          });
        const lease = (await pair.etcd.post('lease/grant', { TTL: '60' })).ID as string;
        assert.deepEqual(await client.renewLease(url, BigInt(lease), 5000), { kind: 'found', lease: 60 });
        await pair.etcd.post('kv/put', { key: btoa('leased'), lease });
        const ttl = await client.leaseTimeToLive(url, BigInt(lease), true, 5000);
        assert.ok(ttl.kind === 'found');
        assert.deepEqual([ttl.lease.grantedTtlSeconds, ttl.lease.keys], [60, ['leased']]);
        assert.deepEqual(await client.renewLease(url, 5n, 5000), { kind: 'not-found' });
        assert.deepEqual(await client.promote(url, id, '', 5000), { kind: 'not-learner' });
      });
    });
  });
}
