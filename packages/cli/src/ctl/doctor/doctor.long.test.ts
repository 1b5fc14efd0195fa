import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { MemoryDisk, silentLogger } from '@quorate/base';
import { connect } from '@quorate/client';
import { freePorts, scratchDir, tampered } from '@quorate/harness';
import { startTestCluster } from '@quorate/testing';
import { waitUntil } from '@quorate/testing/network';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { startQuorate } from 'quorate';
import { runProgram } from '../../command-line/testing/run-program.ts';
import { utl } from '../../utl/testing/run-utl.ts';
import { runCtl } from '../main.ts';

interface Report {
  readonly exitCode: number;
  readonly findings: { code: string; members: string[]; recoverFrom?: string; steps: { commands: string[] }[] }[];
  readonly skipped: { check: string; reason: string }[];
  readonly members: { presence: string }[];
  readonly prefixes?: { largest: { prefix: string; keys: number }[] };
}

const ctl = (line: string, env = {}) => runProgram((program) => runCtl('ctl', line.split(' '), program), { env });

async function doctor(flags: string, env = {}): Promise<Report> {
  const { code, stdout, stderr } = await ctl(`doctor -w json ${flags}`, env);
  assert.equal(stderr, '');
  const report: Report = JSON.parse(stdout);
  // The members share the event loop of the test, on a machine that may be busy.
  return { ...report, findings: report.findings.filter((each) => each.code !== 'event-loop-slow'), exitCode: code };
}

const codesOf = ({ findings }: Report): string[] => findings.map(({ code }) => code);
const commandsOf = ({ findings }: Report): string[] => findings[0]?.steps.flatMap(({ commands }) => commands) ?? [];

test('one endpoint leads to all members, and the survivor of a lost majority is named', async (t) => {
  const cluster = await startTestCluster({ members: 3, flags: { 'election-timeout': 500 } });
  t.after(() => cluster.stop());
  await cluster.connect().put('app/a', '1');
  const survivor = await cluster.leader();
  const healthy = await doctor(`--endpoints=${survivor.endpoint}`);
  assert.deepEqual([codesOf(healthy), healthy.skipped], [[], []]);
  assert.deepEqual(
    healthy.members.map(({ presence }) => presence),
    ['responds', 'responds', 'responds'],
  );

  const [killed, hanging] = cluster.members.filter((member) => member !== survivor);
  await killed?.kill();
  await hanging?.kill();
  hanging?.cutOff();
  await waitUntil('no leader', 10_000, () => !survivor.isLeader);
  const lost = await doctor(`--endpoints=${survivor.endpoint} --command-timeout=1s`);
  assert.deepEqual([lost.exitCode, codesOf(lost)], [7, ['majority-lost']]);
  assert.equal(lost.findings[0]?.recoverFrom, survivor.id.toString(16));
  assert.equal(commandsOf(lost)[2], 'quorate recover --backup=<location of the backup> <its usual flags>');
});

test('data directories and their overviews name the member to recover from', async (t) => {
  const folder = scratchDir('doctor');
  const [dataDir, older, other] = [join(folder, 'data'), join(folder, 'older.json'), join(folder, 'other.json')];
  const member = await startQuorate({ dataDir, flags: { 'unsafe-no-fsync': true } });
  t.after(() => member.stop());
  const endpoints = `--endpoints=${member.clientUrls}`;
  const inspected = await utl('inspect', '-w', 'json', dataDir);
  await writeFile(older, inspected.stdout);
  await ctl(`${endpoints} put a 1`);
  await member.stop();
  const { code, stdout } = await ctl(`${endpoints} --command-timeout=200ms doctor ${older} ${dataDir} ${folder}`);
  assert.equal(code, 7);
  assert.match(stdout, /recover from \S+ \(\S+data"?: last entry.*it has no data.* compared with \S+ \(\S+older.json/s);
  const withInstance = (instance: string) => JSON.stringify({ ...JSON.parse(inspected.stdout), instance });
  await Promise.all([writeFile(older, withInstance('a'.repeat(16))), writeFile(other, withInstance('b'.repeat(16)))]);
  const histories = await doctor(`${endpoints} --command-timeout=200ms ${older} ${other}`);
  assert.deepEqual(codesOf(histories), ['cluster-unreachable', 'history-mismatch']);
  for (const text of ['x', 'null', '{}', '{"log":{"snapshots":[]}}']) {
    await writeFile(other, text);
    assert.match((await ctl(`${endpoints} doctor ${other}`)).stderr, /has another format/);
  }
});

test('the member with other data is named', async (t) => {
  const ports = await freePorts(3);
  const peerUrls = ports.map((port) => `http://127.0.0.1:${port}`);
  const cluster = peerUrls.map((url, i) => `m${i}=${url}`).join(',');
  const start = (i: number, disk: MemoryDisk) =>
    startQuorate({
      disk,
      dataDir: 'data',
      peerUrls: peerUrls.slice(i, i + 1),
      flags: { name: `m${i}`, 'initial-cluster': cluster, 'heartbeat-interval': 20, 'election-timeout': 500 },
    });
  const disk = new MemoryDisk();
  const [first, second, damaged] = await Promise.all([
    start(0, new MemoryDisk()),
    start(1, new MemoryDisk()),
    start(2, disk),
  ]);
  t.after(() => Promise.all([first.stop(), second.stop()]));
  await ctl(`--endpoints=${damaged.clientUrls} put app/key original`);
  await damaged.stop();
  const path = 'data/member/snap/db';
  const file = await disk.open(path, { write: true });
  await file.write([tampered(await disk.readFile(path), 'original', 'nriginal')], 0);
  await file.close();
  const restarted = await start(2, disk);
  t.after(() => restarted.stop());
  const report = await doctor(`--endpoints=${first.clientUrls},${second.clientUrls},${restarted.clientUrls}`);
  assert.deepEqual([report.exitCode, codesOf(report)], [7, ['hash-mismatch']]);
  assert.deepEqual(report.findings[0]?.members, [damaged.memberId.toString(16)]);
});

test('checks without permission are skipped, and the commands work without showing the password', async (t) => {
  const member = await startQuorate({ inMemory: true, flags: { 'bcrypt-cost': 4 } });
  t.after(() => member.stop());
  const endpoints = `--endpoints=${member.clientUrls}`;
  const setup = [
    'put app/a 1',
    'user add root:secret',
    'user grant-role root root',
    'user add app:secret',
    'auth enable',
  ];
  for (const line of setup) assert.equal((await ctl(`${endpoints} ${line}`)).code, 0);
  const reasons = async (flags: string) =>
    (await doctor(flags)).skipped.map(({ check, reason }) => `${check}: ${reason}`);
  assert.deepEqual(await reasons(`${endpoints} --user=app:secret`), [
    'prefixes: permission denied; use a user with the role root',
  ]);
  assert.ok((await reasons(endpoints)).includes('alarms: authentication is on; name a user with --user'));
  assert.equal((await ctl(`${endpoints} --user=root:wrong doctor`)).code, 2);
  const stranger = await startQuorate({ inMemory: true });
  t.after(() => stranger.stop());
  const mixed = await doctor(`--endpoints=${stranger.clientUrls},${member.clientUrls} --user=root:secret`);
  assert.equal(codesOf(mixed)[0], 'cluster-id-mismatch');

  await ctl(
    `${endpoints} --user=root:secret member add new --learner --peer-urls=http://127.0.0.1:${await freePorts(1)}`,
  );
  const report = await doctor('--user=root:secret', { ETCDCTL_ENDPOINTS: member.clientUrls[0] });
  assert.deepEqual([report.exitCode, report.prefixes?.largest[0]?.prefix], [6, 'app/']);
  const [, url, line] =
    /^ETCDCTL_ENDPOINTS=(\S+) ctl (--user=root member remove \w+)$/.exec(commandsOf(report).at(-1) ?? '') ?? [];
  await ctl(`${line} --password=secret`, { ETCDCTL_ENDPOINTS: url });
  assert.equal((await doctor(`${endpoints} --user=root:secret`)).exitCode, 0);
});

test('an expired certificate is named although it prevents all calls', async (t) => {
  const [authority, folder] = [new Authority(), new CertificateFolder()];
  t.after(() => folder.remove());
  const validity = { notBefore: new Date('2020-01-01'), notAfter: new Date('2021-01-01') };
  const clientTls = authority.issueFiles(folder, validity);
  const member = await startQuorate({ inMemory: true, clientUrls: ['https://127.0.0.1:0'], clientTls });
  t.after(() => member.stop());
  const flags = `--endpoints=${member.clientUrls} --cacert=${folder.write(authority.certificate)}`;
  assert.deepEqual(codesOf(await doctor(flags)), ['cluster-unreachable', 'certificate-invalid']);
  const unverified = await doctor(`${flags} --insecure-skip-tls-verify`);
  assert.deepEqual([codesOf(unverified), unverified.skipped], [['certificate-invalid', 'no-failure-tolerated'], []]);
});

test('the doctor and the log warn of a peer certificate, of a second CA once a client uses it, and of a user certificate', async (t) => {
  const files = new CertificateFolder();
  t.after(() => files.remove());
  const endingSoon = { notBefore: new Date(Date.now() - 3e10), notAfter: new Date(Date.now() + 3_600_000) };
  const [authority, old] = [new Authority(), new Authority('old', endingSoon)];
  const ca = files.write(authority.certificate);
  const warnings: string[] = [];
  const [peerPort] = await freePorts(1);
  await using member = await startQuorate({
    inMemory: true,
    clientUrls: ['https://127.0.0.1:0'],
    peerUrls: [`https://127.0.0.1:${peerPort}`],
    clientTls: { ...authority.issueFiles(files), trustedCaFile: files.write(old.certificate + authority.certificate) },
    peerTls: { ...authority.issueFiles(files, endingSoon), trustedCaFile: ca },
    logger: { ...silentLogger, warn: (message, fields) => void warnings.push(`${message} ${fields?.use}`) },
  });
  assert.ok(warnings.includes('a TLS certificate expires soon peer'), warnings.join());
  const examineAs = async (issuer: Authority) => {
    const { certFile, keyFile } = issuer.issueFiles(files);
    const line = `doctor --endpoints=${member.clientUrls[0]} --cacert=${ca} --cert=${certFile} --key=${keyFile}`;
    return (await ctl(line)).stdout.replace(/\s+/g, ' ');
  };
  assert.match(
    await examineAs(authority),
    /The peer certificate of .* expires in 5\d minutes.*An unused CA for clients/,
  );
  assert.match(await examineAs(old), /The CA for clients of .*\(CN=old\) expires in/);
  const tls = { ca, ...authority.issue({ commonName: 'app', ...endingSoon }) };
  await using client = connect(member.clientUrls, { tls });
  await client.get('key');
  assert.match(await examineAs(authority), /The certificate of a client \(CN=app\) expires in 5\d minutes/);
});
