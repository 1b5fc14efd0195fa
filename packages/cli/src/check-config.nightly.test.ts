import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { parseEnv } from 'node:util';
import { silentLogger } from '@quorate/base';
import {
  bundleDir,
  Child,
  freePorts,
  launch,
  prepareServer,
  repositoryDir,
  run,
  scratchDir,
  waitUntil,
} from '@quorate/harness';
import { selfSignedFiles } from '@quorate/tls/node';
import { listenOnLoopback } from './testing/servers.ts';

const main = join(bundleDir, 'main.js');
const skip = process.platform !== 'linux' && 'this test needs Linux';

/** In all texts, 32710 stands for a free client port, and 32711 for a free peer port. */
interface Case {
  /** They follow the usual flags, or replace them if the first one is `--config-file`. */
  readonly args: readonly string[];
  readonly files?: Readonly<Record<string, string | Buffer>>;
  readonly env?: NodeJS.ProcessEnv;
}

const [clientUrl, peerUrl] = ['http://127.0.0.1:32710', 'http://127.0.0.1:32711'];
const usual = [
  `--listen-client-urls=${clientUrl}`,
  `--advertise-client-urls=${clientUrl}`,
  `--listen-peer-urls=${peerUrl}`,
  `--initial-advertise-peer-urls=${peerUrl}`,
];
const withTls = `--listen-client-urls=${clientUrl},https://127.0.0.1:32710`;

const check = (args: readonly string[], options = {}) =>
  run(process.execPath, [main, '--check-config', ...args], { ...options, timeoutMs: 120_000 });

const listing = (folder: string) =>
  ['.', ...readdirSync(folder, { recursive: true, encoding: 'utf8' })].map((name) => [
    name,
    statSync(join(folder, name), { bigint: true }).ctimeNs,
  ]);

/** Runs the check and then the start, and asserts that they agree. @returns the result of the check */
async function compare({ args, files = {}, env }: Case) {
  const [cwd, ports] = [scratchDir('check'), await freePorts(2)];
  const withPorts = (text: string) => text.replace(/3271([01])/g, (_, last) => String(ports[Number(last)]));
  for (const [name, content] of Object.entries(files)) {
    const bytes = Buffer.from(content);
    const encoding = bytes[0] === 0xff ? 'utf16le' : 'latin1';
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), withPorts(bytes.toString(encoding)), encoding);
  }
  const name = env?.ETCD_NAME === undefined ? ['--name=a'] : [];
  const words = [...(args[0]?.startsWith('--config-file') ? [] : [...name, ...usual]), ...args].map(withPorts);
  const before = listing(cwd);
  const checked = await check(words, { cwd, env });
  assert.deepEqual(listing(cwd), before, 'the check has changed a file');

  const member = new Child(process.execPath, [main, ...words], { cwd, env });
  void member.expectExit();
  const serves = () =>
    fetch(withPorts(`${clientUrl}/version`), { signal: AbortSignal.timeout(1_000) }).then(
      ({ ok }) => ok,
      () => false,
    );
  await waitUntil('the start', 120_000, async () => member.exit !== undefined || (await serves()));
  const hasStarted = member.exit === undefined;
  await member.stop('SIGKILL');
  assert.equal(checked.exit, hasStarted ? 0 : 1, `${checked.stderr}\nThe start:\n${member.log.slice(-2_000)}`);
  return checked;
}

const pair = await selfSignedFiles(silentLogger, { folder: scratchDir('tls'), hosts: ['127.0.0.1'], validityYears: 1 });
const certificate = [`--cert-file=${pair.certFile}`, `--key-file=${pair.keyFile}`];

/** The flags of a case, and the text that the check prints. A member starts only with those that print `valid`. */
const cases: Readonly<Record<string, readonly [args: readonly string[], RegExp, Case['files']?]>> = {
  'outputs and certificates that the start creates': [
    [withTls, '--auto-tls', '--peer-auto-tls', '--log-outputs=new/log', '--enable-log-rotation', '--audit-log=audit'],
    /are valid/,
  ],
  'a certificate without the advertised host': [
    [withTls, ...certificate, '--advertise-client-urls=https://127.0.0.1:32710,https://localhost:32710'],
    /^(?!.*URL https:\/\/127).*not valid for the advertised URL https:\/\/localhost.*are valid/s,
  ],
  'a retention in days': [['--auto-compaction-retention=7d'], /are valid/],
  'an unknown flag': [['--nmae=a'], /no flag --nmae/],
  'an invalid log level': [['--log-level=loud'], /not a log level/],
  'an invalid retention': [['--auto-compaction-retention=soon'], /CompactionRetention/],
  'a restriction without TLS': [['--client-cert-auth'], /client-cert-auth/],
  'a missing key': [[withTls, certificate[0] as string, '--key-file=missing'], /missing/],
  'a self-signed certificate for 0 years': [[withTls, '--auto-tls', '--self-signed-cert-validity=0'], /greater than 0/],
  'a log in a missing folder': [['--log-outputs=missing/log'], /missing\/log/],
  'an audit log that is a folder': [['--audit-log=.'], /directory/],
  'a missing key for JWT': [['--auth-token=jwt,sign-method=RS256,priv-key=missing'], /invalid auth options/],
  'a short join token': [['--autopilot', '--join-token-file=token'], /at least 16/, { token: 'short' }],
  'an empty password of root': [['--initial-auth', '--initial-root-password-file=root'], /1 to 72 bytes/, { root: '' }],
  'one port for clients and peers': [[`--listen-peer-urls=http://0.0.0.0:32710`], /two listen URLs/],
  'an address of another machine': [['--listen-metrics-urls=http://192.0.2.1:0'], /cannot assign/],
  'a socket in a missing folder': [['--listen-metrics-urls=unix:///missing/socket'], /missing/],
  'a name outside the initial cluster': [[`--initial-cluster=other=${peerUrl}`], /couldn't find local name/],
  'a founder with another peer URL': [['--autopilot', '--initial-cluster=a=http://127.0.0.1:1'], /missing from/],
  'a data directory that is a file': [['--data-dir=file'], /not a directory/, { file: '' }],
  'a data directory beside a database': [['--data-dir=d'], /beside a database/, { 'd/snap/db': '' }],
  'a directory for the log with other files': [['--wal-dir=wal'], /contains notes/, { 'wal/notes': '' }],
  'a forced start without data': [
    ['--force-new-cluster', `--initial-cluster=a=${peerUrl},b=http://127.0.0.1:1`],
    /needs the data of a member/,
  ],
};

for (const [name, [args, expected, files = {}]] of Object.entries(cases)) {
  test(`the check agrees with the start for ${name}`, { skip }, async () => {
    const { stdout, stderr } = await compare({ args, files });
    assert.match(stderr + stdout, expected);
  });
}

test('the check accepts the ports of the running member, and no port of another program', { skip }, async (t) => {
  const member = await launch(await prepareServer('quorate', { command: process.execPath, commandArgs: [main] }));
  const args = member.child.process.spawnargs.slice(2);
  // A member with data ignores the initial cluster.
  const beside = await check([...args, '--initial-cluster=other=http://127.0.0.1:1']);
  assert.equal(beside.exit, 0, beside.stderr);
  const taken = await listenOnLoopback(t, createServer());
  for (const flag of [`--listen-metrics-urls=http://127.0.0.1:${taken}`, `--data-dir=${scratchDir('other')}`]) {
    const { exit, stderr } = await check([...args, flag]);
    assert.deepEqual([exit, /is in use by/.test(stderr)], [1, true], stderr);
  }
  await member.put('key', 'value');
  await member.stop();
  const before = listing(member.dataDir);
  assert.equal((await check(args)).exit, 0);
  assert.deepEqual(listing(member.dataDir), before);
});

test('a variable does not turn the start into a check', { skip }, async () => {
  const { exit, stderr } = await compare({ args: [], env: { ETCD_CHECK_CONFIG: 'true' } });
  assert.equal(exit, 0);
  assert.match(stderr, /unrecognized environment variable/);
});

// These inputs of users are not part of the repository.
const inputs = process.env.QUORATE_INPUT_CASES ?? join(repositoryDir, '../shared/input-cases');

/** Returns the ways in which a member can take a file. */
function usesOf(name: string, content: Buffer): Case[] {
  const [cert, key] = [`--cert-file=${name}`, `--key-file=${name.replace(/crt$/, 'key')}`];
  const goodPair = ['--cert-file=server.crt', '--key-file=server.key'];
  if (/\.(yml|json)$/.test(name)) return [{ args: [`--config-file=${name}`] }];
  if (name.endsWith('.conf'))
    return [{ args: [`--initial-cluster=default=${peerUrl}`], env: parseEnv(content.toString()) }];
  if (name.endsWith('.key')) return [{ args: [withTls, ...goodPair, key] }];
  if (name.endsWith('.crt')) {
    const ownKey = existsSync(join(inputs, name.replace(/crt$/, 'key'))) ? [key] : [];
    return [[cert, ...ownKey], [`--trusted-ca-file=${name}`]].map((args) => ({
      args: [withTls, ...goodPair, ...args],
    }));
  }
  // The start with discovery depends on another cluster.
  const lines = name === 'commands.txt' ? content.toString().match(/^quorate --(?!discovery).*/gm) : [];
  return (lines ?? []).map((line) => ({ args: line.split(' ').slice(1) }));
}

test('the check agrees with the start for all input cases', {
  skip: skip || (!existsSync(inputs) && `${inputs} is missing`),
}, async (t) => {
  // No member may write outside its folder.
  const read = (name: string) =>
    Buffer.from(readFileSync(join(inputs, name), 'latin1').replace(/"\/(data|var)\//g, '"$1/'), 'latin1');
  const files = Object.fromEntries(readdirSync(inputs).map((name) => [name, read(name)]));
  for (const [name, content] of Object.entries(files)) {
    for (const use of usesOf(name, content))
      await t.test(name, async (one) => one.diagnostic(`exit ${(await compare({ ...use, files })).exit}`));
  }
});
