import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createPublicKey, generateKeyPairSync, type KeyObject, X509Certificate } from 'node:crypto';
import { appendFileSync, chownSync, cpSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { onPath, scratchDir } from '@quorate/harness';
import { writeCertificate } from '@quorate/tls/node';
import { parse } from 'yaml';
import { ClusterFolder, newKey } from './cluster-folder.ts';
import { TestFolder } from './testing/test-folder.ts';

const dayMs = 86_400_000;
const isWindows = process.platform === 'win32';

async function created(...args: string[]): Promise<TestFolder> {
  const folder = new TestFolder();
  await folder.run('create', 'm1=10.0.0.1', ...args);
  return folder;
}

/** Writes a CA, and returns the flags that name it. */
function ownCa(
  port: string,
  privateKey: KeyObject,
  more: Partial<Parameters<typeof writeCertificate>[0]> = {},
  signer = privateKey,
) {
  const [cert, key] = ['crt', 'key'].map((name) => join(scratchDir('own-ca'), name)) as [string, string];
  const subject = { organization: 'Example', commonName: port };
  const period = { notBefore: new Date(Date.now() - dayMs), notAfter: new Date(Date.now() + 100 * dayMs) };
  const fields = {
    subject,
    ...period,
    publicKey: createPublicKey(privateKey),
    hosts: [],
    isAuthority: true,
    usages: [],
  };
  const pem = writeCertificate({ ...fields, ...more }, { name: subject, privateKey: signer });
  writeFileSync(cert, `\ufeff${pem.replaceAll('\n', '\r\n')}`);
  writeFileSync(key, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  return [`--${port}-ca-cert=${cert}`, `--${port}-ca-key=${key}`];
}

/** Returns the flags of a client CA whose file also has its issuer, which `root` has signed. */
function twoLevelsBelow(root: KeyObject): string[] {
  const middle = newKey();
  const flags = ownCa('client', newKey(), {}, middle);
  const fileOf = ([flag = '']: string[]) => flag.replace('--client-ca-cert=', '');
  appendFileSync(fileOf(flags), readFileSync(fileOf(ownCa('client', middle, {}, root))));
  return flags;
}

test('a member gets no CA key and no common name, and clients and peers have different CAs', async () => {
  const folder = await created();
  const [server, peer, root] = ['members/m1/server', 'members/m1/peer', 'users/root/client'].map((name) =>
    folder.certificate(`${name}.crt`),
  );
  assert.deepEqual([server?.subject, peer?.subject, root?.subject], ['O=m1', 'O=m1', 'CN=root']);
  await folder.addUser('proxy', { isAnonymous: true });
  assert.equal(folder.certificate('users/proxy/client.crt').subject, 'O=proxy');
  const isSignedBy = (name: string) =>
    [server, peer, root].map((each) => each?.verify(folder.certificate(name).publicKey));
  assert.deepEqual(isSignedBy('members/m1/ca.crt'), [true, false, true]);
  assert.deepEqual(isSignedBy('members/m1/peer-ca.crt'), [false, true, false]);
  const copied = Object.values(folder.files(/^(members|users)/)).join();
  for (const key of Object.values(folder.files(/^ca.*key$/))) assert.ok(!copied.includes(key));
  for (const name of isWindows ? [] : ['.', 'members/m1', ...Object.keys(folder.files(/key$|token$|json$/))])
    assert.equal(statSync(folder.path(name)).mode & 0o077, 0, name);
});

test('members may have DNS names, IPv6 addresses, ports and further hosts', async () => {
  const folder = await created('no=Bücher.Example.,*.lb.example', '007=[FD00:0::2]:12379:1', 'm4=fd00::4');
  const config = (name: string) => parse(folder.files()[`members/${name}/quorate.yaml`] ?? '', { version: '1.1' });
  assert.equal(
    config('m1')['initial-cluster'],
    'm1=https://10.0.0.1:2380,no=https://xn--bcher-kva.example:2380,007=https://[fd00::2]:1,m4=https://[fd00::4]:2380',
  );
  assert.deepEqual([config('no').name, config('no')['listen-client-urls']], ['no', 'https://0.0.0.0:2379']);
  assert.deepEqual([config('007').name, config('007')['listen-client-urls']], ['007', 'https://[fd00::2]:12379']);
  assert.ok(folder.certificate('members/no/server.crt').checkHost('a.lb.example'));
  assert.ok(folder.certificate('members/007/peer.crt').checkIP('fd00::2'));
  await folder.run('add-member', 'm1=10.0.0.1,etcd.example');
  assert.ok(folder.certificate('members/m1/server.crt').checkHost('etcd.example'));
  await folder.refuse(/To move it/, 'add-member', 'm1=10.0.0.9');
});

test('a wrong command line names its mistake, and writes nothing', async (t) => {
  const cases: [RegExp, ...string[]][] = [
    [/write NAME=HOST/, '10.0.0.1'],
    [/omit the scheme/, 'm1=https://a:2380'],
    [/with spaces/, 'm1=a,m2=b'],
    [/not a valid name/, '../m1=a'],
    [/two different ports/, 'm1=a:65535'],
    ...['0.0.0.0', '10.1', '10.0.0.256', 'a/b', '*.a', 'fe80::1%eth0', 'a b'].map((host): [RegExp, string] => [
      /not an address or a DNS name/,
      `m1=${host}`,
    ]),
    [/both use a:2380/, 'm1=a', 'm2=a:2380'],
    [/taken by the member m1/, 'm1=a', 'M1=b'],
    [/taken by the user root/, 'root=a'],
    [/absolute path/, 'm1=a', '--data-dir=data'],
    [/needs --data-dir/, 'm1=a', '--from-http'],
    [/must be from 10s/, 'm1=a', '--validity=1s'],
  ];
  const folder = new TestFolder();
  for (const [output, ...args] of cases) await t.test(args.join(' '), () => folder.refuse(output, 'create', ...args));
  await folder.refuse(/cluster.json is missing/, 'renew');
});

test('a repeated command changes nothing, and completes an interrupted one', async () => {
  const folder = await created();
  appendFileSync(folder.path('members/m1/quorate.yaml'), 'log-level: warn\n');
  const files = folder.files();
  await folder.run('add-user', 'root');
  await folder.run('create', 'm1=10.0.0.1');
  await folder.refuse(/other settings/, 'create', 'm1=10.0.0.2');
  rmSync(folder.path('members/m1/peer.crt'));
  writeFileSync(folder.path('members/m1/peer.crt.part'), 'half');
  await folder.refuse(/peer.crt is missing/, 'check');
  assert.match(await folder.run('renew'), /^Copy these folders:\n.*m1\n$/);
  assert.deepEqual(folder.files(), files);
  await (await ClusterFolder.open(folder.root)).withLock(() => folder.refuse(/another "quorate cert"/, 'renew'));
});

test('a creation keeps the keys of an interrupted creation, and refuses the folders of a cluster without its CAs', async () => {
  const folder = await created();
  const keys = folder.files(/key$/);
  rmSync(folder.path('ca/cluster.json'));
  await folder.refuse(/but no ca.cluster.json/, 'create', 'm1=10.0.0.1');
  for (const name of Object.keys(folder.files(/(?<!key)$/))) rmSync(folder.path(name));
  await folder.run('create', 'm1=10.0.0.1');
  await folder.run('check');
  assert.deepEqual(folder.files(/key$/), keys);
});

test('a renewal replaces only what is due, needs no key of its holder, and never outlasts the CA', async (t) => {
  const startMs = Date.now();
  let day = 0;
  t.mock.method(Date, 'now', () => startMs + day * dayMs);
  const folder = await created('--ca-validity=700d');
  const first = folder.certificate('users/root/client.crt');
  rmSync(folder.path('users/root/client.key'));
  day = 240;
  assert.equal(await folder.run('renew'), '');
  await folder.addUser('app');
  day = 340;
  await folder.refuse(/server.crt .* ends soon\n[^$]*Run: quorate cert renew/, 'check');
  assert.match(await folder.run('renew'), /^Renewed the member m1.\nRenewed the user root.\nCopy/);
  const renewed = folder.certificate('users/root/client.crt');
  assert.ok(renewed.publicKey.equals(first.publicKey));
  assert.equal(renewed.validTo, folder.certificate('users/root/ca.crt').validTo);
  assert.deepEqual(folder.files(/root.*key$/), {});
  day = 690;
  const { code, stdout, stderr } = await folder.attempt('renew');
  assert.deepEqual([code, stdout.match(/Renewed.*/g)], [0, ['Renewed the user app.']]);
  assert.match(stderr, /Replace the CA/);
  day = 701;
  await folder.refuse(/expired at/, 'renew');
  await folder.refuse(/\(CN=root\) .* expired/, 'check', folder.path('users/root/client.crt'));
  for (const step of [['start'], ['switch', '--force'], ['finish', '--force']]) await folder.run('replace-ca', ...step);
  await folder.run('check');
});

test('a renewal replaces the certificates that a wrong clock has issued, and can still revoke the earlier ones', async (t) => {
  const folder = await created();
  const { serialNumber } = folder.certificate('users/root/client.crt');
  const { now } = Date;
  const wrongClock = t.mock.method(Date, 'now', () => now() + 400 * dayMs);
  await folder.run('renew');
  wrongClock.mock.restore();
  await folder.refuse(/not yet valid[^$]*Run: quorate cert renew/, 'check');
  await folder.run('renew');
  await folder.run('check');
  await folder.run('revoke', 'root');
  assert.ok(readFileSync(folder.path('members/m1/client.crl')).includes(Buffer.from(serialNumber, 'hex')));
});

test('a lost folder of a member does not silently get the default settings', async (t) => {
  const folder = await created();
  rmSync(folder.path('members'), { recursive: true });
  for (const command of [['renew'], ['check'], ['create', 'm1=10.0.0.1']])
    await t.test(command.join(' '), () => folder.refuse(/has lost its settings.*from \/etc\/quorate/, ...command));
  assert.match(await folder.run('renew', '--overwrite'), /Copy these folders:\n.*m1/);
});

for (const command of [
  ['add-member', 'm2=10.0.0.2'],
  ['revoke', 'root'],
  ['replace-ca', 'start'],
]) {
  test(`${command.join(' ')} makes the earlier record out of date, because members depend on the change`, async () => {
    const folder = await created();
    const record = readFileSync(folder.path('ca/cluster.json'));
    await folder.run(...command);
    writeFileSync(folder.path('ca/cluster.json'), record);
    await folder.refuse(/is out of date/, 'renew');
  });
}

test('a revoked name gets new keys, and never its old ones', async () => {
  const folder = await created();
  const before = folder.files(/root.*key$/)['users/root/client.key'];
  await folder.run('revoke', 'root');
  assert.match(await folder.run('revoke', 'root'), /already/);
  await folder.refuse(/The names are m1/, 'revoke', 'app');
  cpSync(folder.path('revoked/root-1'), folder.path('users/root'), { recursive: true });
  await folder.refuse(/is a revoked key/, 'add-user', 'root');
  rmSync(folder.path('users/root'), { recursive: true });
  await folder.run('add-user', 'root');
  const { 'revoked/root-1/client.key': kept, 'users/root/client.key': after } = folder.files();
  assert.deepEqual([kept === before, after === before], [true, false]);
});

test("the user's own CAs sign with RSA, P-384 and Ed25519 keys, which are not copied", async () => {
  const keys = [
    generateKeyPairSync('rsa', { modulusLength: 1024 }),
    generateKeyPairSync('ec', { namedCurve: 'P-384' }),
    generateKeyPairSync('ed25519'),
  ];
  for (const { privateKey, publicKey } of keys) {
    const folder = await created(...ownCa('client', privateKey));
    const certificate = folder.certificate('users/root/client.crt');
    assert.ok(certificate.verify(publicKey));
    assert.ok(certificate.checkIssued(new X509Certificate(folder.files()['users/root/ca.crt'] ?? '')));
    assert.deepEqual(Object.keys(folder.files(/^ca.*key$/)), ['ca/peer-1.key']);
    await folder.refuse(/is your own/, 'replace-ca', 'start');
  }
});

test('a CA that cannot serve is refused before anything is written', async (t) => {
  const [folder, key] = [new TestFolder(), newKey()];
  const [cert = '', keyFlag = ''] = ownCa('client', key);
  const cases: [string, RegExp, string[]][] = [
    ['a certificate without its key', /give both/, [cert]],
    ['the key of another certificate', /does not match/, [ownCa('client', newKey())[0] ?? '', keyFlag]],
    ['one key for both CAs', /different CAs/, [cert, keyFlag, ...ownCa('peer', key)]],
    [
      'a client CA that the peer CA has signed',
      /below the peer CA/,
      [...ownCa('client', newKey(), {}, key), ...ownCa('peer', key)],
    ],
    ['a client CA two levels below the peer CA', /below the peer CA/, [...twoLevelsBelow(key), ...ownCa('peer', key)]],
    ['a certificate that is no CA', /not the certificate of a CA/, ownCa('peer', key, { isAuthority: false })],
    ['an expired CA', /expired at/, ownCa('peer', key, { notAfter: new Date(Date.now() - 1000) })],
    ['a peer CA for clients only', /would reject.*key usage/, ownCa('peer', key, { usages: ['client'] })],
  ];
  for (const [name, output, flags] of cases)
    await t.test(`create: ${name}`, () => folder.refuse(output, 'create', 'm1=a', ...flags));
  await folder.run('create', 'm1=a');
  for (const [name, output, flags] of cases)
    await t.test(`replace-ca: ${name}`, () => folder.refuse(output, 'replace-ca', 'start', ...flags));
});

test('ctl.env finds a folder that has moved to a path with special characters', {
  skip: !onPath('bash') || isWindows,
}, async () => {
  const folder = await created();
  const moved = join(scratchDir('moved'), `it's $HOME`);
  cpSync(folder.path('users/root'), moved, { recursive: true });
  const script = '. "$1/ctl.env"; printenv ETCDCTL_ENDPOINTS ETCDCTL_KEY';
  const output = execFileSync('bash', ['-c', script, 'bash', moved], { encoding: 'utf8' });
  assert.equal(output, `https://10.0.0.1:2379\n${moved}/client.key\n`);
});

test('the files that root writes belong to the owner of the folder', {
  skip: process.getuid?.() !== 0 && 'this test needs root',
}, async () => {
  const folder = await created();
  chownSync(folder.root, 4711, 4711);
  await folder.addUser('app');
  for (const name of ['ca/cluster.json', 'users/app', 'users/app/client.key'])
    assert.equal(statSync(folder.path(name)).uid, 4711);
});

test('a CA with name constraints signs only the names that it permits', { skip: !onPath('openssl') }, async () => {
  const [cert, key] = ['crt', 'key'].map((name) => join(scratchDir('own-ca'), name)) as [string, string];
  writeFileSync(key, newKey().export({ type: 'pkcs8', format: 'pem' }));
  const constraint = 'nameConstraints=critical,permitted;DNS:example.com';
  execFileSync('openssl', ['req', '-x509', '-key', key, '-out', cert, '-subj', '/C=DE/CN=ca', '-addext', constraint]);
  const [folder, flags] = [new TestFolder(), [`--client-ca-cert=${cert}`, `--client-ca-key=${key}`]];
  await folder.refuse(
    /would reject the certificate for a.example.org .* subtree/,
    'create',
    'm1=a.example.org',
    ...flags,
  );
  await folder.run('create', 'm1=a.example.com', ...flags);
  execFileSync('openssl', ['verify', '-CAfile', cert, folder.path('members/m1/server.crt')]);
});

test('a replacement continues after the keys of the old and of the new CAs are lost', async () => {
  const folder = await created();
  await folder.run('replace-ca', 'start');
  for (const name of Object.keys(folder.files(/^ca.*key$/))) rmSync(folder.path(name));
  await assert.rejects(folder.addUser('app'), /client-1.key is missing/);
  await folder.run('replace-ca', 'start');
  await folder.run('replace-ca', 'switch', '--force');
  await folder.addUser('app');
  for (const name of Object.keys(folder.files(/^ca.*key$/))) rmSync(folder.path(name));
  for (const step of ['finish', 'start', 'switch']) await folder.run('replace-ca', step);
});

test('the files of an existing cluster and of --initial-auth=false do not turn authentication on', async () => {
  const [moved, open] = [new TestFolder(), new TestFolder()];
  const fromHttp = ['create', 'm1=127.0.0.1', '--from-http', '--data-dir=/data'];
  await moved.refuse(/existing cluster/, ...fromHttp, '--initial-auth');
  await moved.run(...fromHttp);
  await open.run('create', 'm1=127.0.0.1', '--initial-auth=false');
  for (const folder of [moved, open])
    assert.doesNotMatch(Object.values(folder.files(/quorate\.yaml$/)).join(''), /initial-auth/);
});

test('a repeated creation does not change whether the cluster starts with authentication', async () => {
  const secure = await created();
  await secure.run('create', 'm1=10.0.0.1', '--initial-auth');
  await secure.refuse(/other settings/, 'create', 'm1=10.0.0.1', '--initial-auth=false');
  // The record of an earlier build lacks the field.
  const open = await created('--initial-auth=false');
  const { hasInitialAuth: _, ...record } = JSON.parse(readFileSync(open.path('ca/cluster.json'), 'utf8'));
  writeFileSync(open.path('ca/cluster.json'), JSON.stringify(record));
  await open.refuse(/starts without authentication/, 'create', 'm1=10.0.0.1');
  await open.run('create', 'm1=10.0.0.1', '--initial-auth=false');
});

test('add-user refuses rights that it cannot grant as they are written', async (t) => {
  const folder = new TestFolder();
  await folder.refuse(/--prefix is empty/, 'add-user', 'app', '--prefix=');
  await folder.refuse(/--read-only needs --prefix/, 'add-user', 'app', '--read-only');
  await folder.refuse(/excludes --anonymous/, 'add-user', 'app', '--role=root', '--anonymous');
  for (const flags of [[], ['--anonymous'], ['--prefix=/app/'], ['--role=root']])
    await t.test(['app', ...flags].join(' '), () => folder.refuse(/excludes --offline/, 'add-user', 'app', ...flags));
  for (const args of [
    ['root', '--prefix=/app/'],
    ['root', '--role=app'],
    ['app', '--role=root', '--prefix=/app/'],
  ])
    await t.test(args.join(' '), () => folder.refuse(/may do everything/, 'add-user', ...args));
});
