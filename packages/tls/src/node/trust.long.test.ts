import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { after, type TestContext, test } from 'node:test';
import { type ConnectionOptions, connect, createServer } from 'node:tls';
import { silentLogger } from '@quorate/base';
import { Authority, CertificateFolder } from '../testing/authority.ts';
import { type CertificateShape, makeCertificateShapes, serveShape } from '../testing/certificate-shapes.ts';
import { authority, leaf } from '../testing/shape-builder.ts';
import { tlsSettings } from '../testing/tls-settings.ts';
import type { TlsSettings } from '../tls-settings.ts';
import { writeRevocationList } from './certificate-writer.ts';
import { signatureChecksMax } from './chain-rules.ts';
import { guardServer } from './guard-server.ts';
import { TlsMaterial } from './tls-material.ts';
import { Trust, verifyServerOptions } from './trust.ts';
import { VerifiedChains, verifiedChainsMax } from './verified-chains.ts';

const files = new CertificateFolder();
after(() => files.remove());
const serverAuthority = new Authority();
const own = serverAuthority.issueFiles(files);
const shapes = makeCertificateShapes();
const sample = shapes.filter(({ name }) =>
  /^only|1024|SHA-1|Vault|cert-manager|basic constraints|common name/.test(name),
);
const shapeNamed = (name: string) => shapes.find((shape) => shape.name === name) as CertificateShape;

/** Starts a server that sends a byte to each client that it accepts, and returns its port. */
async function serve(t: TestContext, settings: Partial<TlsSettings>): Promise<number> {
  const material = await TlsMaterial.open(silentLogger, tlsSettings({ ...own, ...settings }));
  const server = createServer(material.serverOptions, (socket) => socket.on('error', () => {}).end('!'));
  guardServer(server, material, { logger: silentLogger, endpoint: 'peer' });
  t.after(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

interface Visit {
  isServed: boolean;
  isResumed: boolean;
  session?: Buffer;
}

function visit(port: number, options: ConnectionOptions): Promise<Visit> {
  const socket = connect({ host: '127.0.0.1', port, ca: serverAuthority.certificate, ...options });
  const result: Visit = { isServed: false, isResumed: false };
  socket.on('secureConnect', () => Object.assign(result, { isResumed: socket.isSessionReused() }));
  socket.on('session', (session) => Object.assign(result, { session }));
  socket.on('data', () => Object.assign(result, { isServed: true }));
  return new Promise((resolve) => socket.on('error', () => {}).on('close', () => resolve(result)));
}

async function acceptsServer(shape: CertificateShape, options: ConnectionOptions): Promise<boolean> {
  const server = await serveShape(shape);
  const socket = connect({ host: shape.host, port: server.port, ...options }, () => socket.end('!'));
  socket.on('error', () => {}).resume();
  return server.isAccepted.finally(() => server.close());
}

/** Returns the names of the shapes with an unexpected verdict. */
async function wrongVerdicts(
  role: 'server' | 'client',
  accepts: (shape: CertificateShape) => Promise<boolean>,
  chosen = shapes,
): Promise<string[]> {
  const wrong: string[] = [];
  for (const shape of chosen) if ((await accepts(shape)) !== shape.isAccepted('quorate', role)) wrong.push(shape.name);
  return wrong;
}

test('a server judges each shape of client certificates as the table says', async (t) => {
  const accepts = async ({ ca, owner }: CertificateShape) =>
    (await visit(await serve(t, { trustedCaFile: files.write(ca) }), owner)).isServed;
  assert.deepEqual(await wrongVerdicts('client', accepts), []);
});

test('a client judges each shape of server certificates as the table says', async () => {
  assert.deepEqual(await wrongVerdicts('server', (shape) => acceptsServer(shape, verifyServerOptions(shape.ca))), []);
});

test('a member judges the certificates of its peers as the table says', async () => {
  const accepts = async (shape: CertificateShape) => {
    const settings = tlsSettings({ ...own, trustedCaFile: files.write(shape.ca) });
    return acceptsServer(shape, (await TlsMaterial.open(silentLogger, settings, { dials: true })).clientOptions);
  };
  assert.deepEqual(await wrongVerdicts('server', accepts, sample), []);
});

test('members and clients can use an accepted shape as their own certificate', async (t) => {
  const failed: string[] = [];
  for (const { name, ca, owner, host, isAccepted } of sample) {
    if (!isAccepted('quorate', 'server') || !isAccepted('quorate', 'client')) continue;
    const { cert, key } = owner;
    const settings = { certFile: files.write(cert), keyFile: files.write(key), trustedCaFile: files.write(ca) };
    const port = await serve(t, settings);
    const { clientOptions } = await TlsMaterial.open(silentLogger, tlsSettings(settings), { dials: true });
    if (!(await visit(port, { host, ...clientOptions })).isServed) failed.push(`member: ${name}`);
    if (!(await visit(port, { host, ...verifyServerOptions(ca), cert, key })).isServed) failed.push(`client: ${name}`);
  }
  assert.deepEqual(failed, []);
});

test('a client trusts nobody if its CA file has no certificate', () => {
  for (const content of ['', 'text', []]) {
    const { ca } = verifyServerOptions(content);
    // Node.js uses its own authorities for a value that is falsy.
    assert.deepEqual(ca, Buffer.alloc(0));
  }
});

test('a server trusts intermediates and leaves after its CA file has changed', async (t) => {
  const port = await serve(t, { trustedCaFile: files.write(serverAuthority.certificate, 'changing.pem') });
  for (const { ca, owner } of ['only the intermediate is trusted', 'only the leaf is trusted'].map(shapeNamed)) {
    assert.equal((await visit(port, owner)).isServed, false);
    files.write(ca, 'changing.pem');
    assert.equal((await visit(port, owner)).isServed, true);
  }
});

test('a revoked intermediate is rejected after the root in the chain, and in a resumed session', async (t) => {
  const root = authority();
  const issuer = authority(root);
  const client = leaf(issuer);
  const key = client.privateKey.export({ type: 'pkcs8', format: 'pem' });
  const owner = { cert: client.pem + root.pem + issuer.pem, key };
  const revoke = (...serials: Buffer[]) =>
    files.write(writeRevocationList(serials, { name: {}, privateKey: root.privateKey }, new Date()), 'list.crl');
  const port = await serve(t, { trustedCaFile: files.write(root.pem), crlFile: revoke() });
  const { session } = await visit(port, owner);
  const resumed = await visit(port, { ...owner, session });
  assert.deepEqual([resumed.isResumed, resumed.isServed], [true, true]);
  revoke(issuer.serial);
  assert.equal((await visit(port, owner)).isServed, false);
  assert.equal((await visit(port, { ...owner, session })).isServed, false);
});

test('the search for a path ends at its limit', () => {
  const root = authority();
  const issuer = authority(root);
  const [first, last] = [new X509Certificate(leaf(issuer).pem), new X509Certificate(issuer.pem)];
  const namesake = new X509Certificate(authority(root, { name: issuer.name }).pem);
  const problemWith = (count: number) =>
    new Trust(root.pem).problemOfClient([first, ...Array(count).fill(namesake), last]);
  assert.equal(problemWith(signatureChecksMax - 2), undefined);
  assert.equal(problemWith(signatureChecksMax), 'x509: too many possible issuers');
});

test('a server forgets the chains at its limit, and invalidates the sessions that need them', () => {
  let invalidations = 0;
  const chains = new VerifiedChains(() => invalidations++);
  const numbered = (i: number) => ({ fingerprint256: String(i) }) as X509Certificate;
  for (let i = 0; i < verifiedChainsMax; i++) chains.add([numbered(i), numbered(-1)]);
  chains.add([numbered(0), numbered(-1)]);
  assert.deepEqual([invalidations, chains.chainOf(numbered(1)).length], [0, 2]);
  chains.add([numbered(verifiedChainsMax), numbered(-1)]);
  assert.deepEqual([invalidations, chains.chainOf(numbered(1)).length], [1, 1]);
  assert.equal(chains.chainOf(numbered(verifiedChainsMax)).length, 2);
});

test('an intermediate of the CA file that its issuer has revoked admits no client, also in a resumed session', async (t) => {
  const root = authority(undefined, { name: 'root' });
  const [revoked, other] = [authority(root), authority(root)];
  const [owner, otherOwner] = [leaf(revoked), leaf(other)].map(({ pem, privateKey }) => ({
    cert: pem,
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
  })) as [ConnectionOptions, ConnectionOptions];
  const revoke = (commonName: string) =>
    files.write(writeRevocationList([revoked.serial], { ...root, name: { commonName } }, new Date()), 'anchors.crl');
  const trustedCaFile = files.write(root.pem + revoked.pem + other.pem);
  const port = await serve(t, { trustedCaFile, crlFile: revoke('another issuer') });
  const { isServed, session } = await visit(port, owner);
  assert.equal(isServed, true);
  revoke('root');
  assert.equal((await visit(port, owner)).isServed, false);
  const resumed = await visit(port, { ...owner, session });
  assert.deepEqual([resumed.isResumed, resumed.isServed], [true, false]);
  assert.equal((await visit(port, otherOwner)).isServed, true);
});
