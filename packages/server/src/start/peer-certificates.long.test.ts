import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { connect } from '@quorate/client';
import { freePorts, scratchDir, waitUntil } from '@quorate/harness';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { insideOf } from './member-inside.ts';
import { startQuorate } from './start-quorate.ts';

const until = (holds: () => unknown) => waitUntil(String(holds), 60_000, () => Boolean(holds()));

/** One CA signs all certificates. Each member has its own host, and its certificate has only that host. */
async function setUp(t: TestContext, founders: number) {
  const [files, authority, folder] = [new CertificateFolder(), new Authority(), scratchDir('peers')];
  const ports = await freePorts(4);
  const urlOf = (i: number, host = `127.0.0.${i + 1}`) => `https://${host}:${ports[i]}`;
  const trustedCaFile = files.write(authority.certificate);
  const crlFile = files.write(authority.revoke(), 'crl');
  const warnings: string[] = [];
  const started: { stop(): Promise<void> }[] = [];
  t.after(async () => {
    await Promise.all(started.map((member) => member.stop()));
    files.remove();
  });
  const start = async (i: number, host = `127.0.0.${i + 1}`) => {
    const name = `m${i}`;
    const pair = authority.issueFiles(files, { commonName: name, hosts: [host], serialNumber: Buffer.of(i + 1) });
    const listed = Array.from({ length: founders }, (_, k) => `m${k}=${urlOf(k)}`);
    const where = i < founders ? { 'initial-cluster': listed.join() } : { join: urlOf(0) };
    const member = await startQuorate({
      autopilot: true,
      dataDir: join(folder, name),
      peerUrls: [urlOf(i, host)],
      clientUrls: ['http://127.0.0.1:0', `https://${host}:0`],
      clientTls: { ...pair, trustedCaFile },
      // All connections on loopback come from 127.0.0.1.
      peerTls: { ...pair, trustedCaFile, crlFile, skipClientSanVerification: true },
      logger: { ...silentLogger, warn: (text) => void warnings.push(`${name}: ${text}`) },
      flags: { name, ...where, 'heartbeat-interval': 30, 'election-timeout': 600 },
    });
    started.push(member);
    const client = connect(member.clientUrls[0] as string);
    t.after(() => client.close());
    return { client, member: insideOf(member), stop: () => member.stop() };
  };
  return { start, urlOf, warnings, revoke: (i: number) => files.write(authority.revoke(Buffer.of(i + 1)), 'crl') };
}

test('with one CA for both ports, a member joins, leads a member that has missed it, and moves', async (t) => {
  const { start, urlOf } = await setUp(t, 3);
  const [first, second, absent] = await Promise.all([start(0), start(1), start(2)]);
  await absent.stop();
  const joiner = await start(3);
  await until(() => first.member.cluster.voters.length === 4);
  const leader = [first, second].find(({ member }) => member.isLeader());
  await leader?.client.maintenance.moveLeader(joiner.member.memberId);
  await joiner.client.put('key', 'value');
  assert.equal((await (await start(2)).client.get('key'))?.value, 'value');
  assert.equal(joiner.member.isLeader(), true);

  await joiner.stop();
  await start(3, '127.0.0.9');
  await until(() => first.member.cluster.members.some(({ peerUrls }) => peerUrls.includes(urlOf(3, '127.0.0.9'))));
});

test('a member gets no entries after the revocation of its certificate', async (t) => {
  const { start, warnings, revoke } = await setUp(t, 3);
  const [first, second, third] = await Promise.all([start(0), start(1), start(2)]);
  await third.client.put('key', 'before');
  revoke(2);
  await until(() =>
    ['m0', 'm1'].every((name) => warnings.includes(`${name}: closed a connection with a revoked certificate`)),
  );
  await until(() => first.member.isLeader() || second.member.isLeader());
  await first.client.put('key', 'secret');
  // Both ends have tried new connections by now.
  const rejections = () => warnings.filter((text) => text.endsWith('rejected connection on peer endpoint')).length;
  const before = rejections();
  await until(() => rejections() > before + 4);
  assert.equal((await second.client.get('key'))?.value, 'secret');
  assert.equal((await third.client.get('key', { serializable: true }))?.value, 'before');
});
