import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, connect as connectPlain } from 'node:net';
import { basename } from 'node:path';
import { after, afterEach, describe, test } from 'node:test';
import { type ConnectionOptions, connect, createServer, type TLSSocket } from 'node:tls';
import { type LogFields, type Logger, silentLogger } from '@quorate/base';
import { Authority, CertificateFolder, type PairFiles } from '../testing/authority.ts';
import { tlsSettings } from '../testing/tls-settings.ts';
import type { TlsSettings } from '../tls-settings.ts';
import { pem } from './certificate-writer.ts';
import { guardServer } from './guard-server.ts';
import { TlsMaterial } from './tls-material.ts';

const files = new CertificateFolder();
const closers: (() => void)[] = [];
after(() => files.remove());
afterEach(() => {
  for (const close of closers.splice(0)) close();
});

const authority = new Authority();
const ca = files.write(authority.certificate);
const own = authority.issueFiles(files, { commonName: 'server' });
const client = authority.issueFiles(files, { commonName: 'client', hosts: ['10.1.2.3', 'client.example'] });

interface Line extends LogFields {
  readonly message: string;
}

class RecordingLogger implements Logger {
  readonly lines: Line[] = [];
  readonly info = silentLogger.info;
  readonly error = silentLogger.error;
  readonly debug = (message: string, fields?: LogFields) =>
    void this.lines.push({ ...fields, message, level: 'debug' });
  readonly warn = (message: string, fields?: LogFields) => void this.lines.push({ ...fields, message, level: 'warn' });

  /** The errors of the connections that the server has rejected. */
  get rejections(): unknown[] {
    return this.lines
      .filter(({ message }) => /^rejected connection on (?:client|peer) endpoint$/.test(message))
      .map(({ error }) => error);
  }
}

interface TestServer {
  readonly port: number;
  readonly logger: RecordingLogger;
  readonly accepted: TLSSocket[];
}

/** Starts a server that sends `hello` to each client. */
async function serve(settings: Partial<TlsSettings>, endpoint: 'client' | 'peer' = 'client'): Promise<TestServer> {
  const logger = new RecordingLogger();
  const all = tlsSettings({ ...own, skipClientSanVerification: true, ...settings });
  const material = await TlsMaterial.open(logger, all, { dials: false });
  const accepted: TLSSocket[] = [];
  const server = createServer(material.serverOptions, (socket) => {
    accepted.push(socket);
    socket.on('error', () => {});
    socket.write('hello');
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  guardServer(server, material, { logger, endpoint });
  closers.push(() => {
    for (const socket of accepted) socket.destroy();
    server.close();
  });
  return { port: (server.address() as AddressInfo).port, logger, accepted };
}

interface Connection {
  readonly isServed: boolean;
  readonly socket: TLSSocket;
  /** The session ticket. With TLS 1.3 it may arrive after the first bytes. */
  readonly session: Promise<Buffer>;
}

/** Connects, and waits for `hello` or the end of the connection. */
function connectTo({ port }: TestServer, pair?: PairFiles, options: ConnectionOptions = {}): Promise<Connection> {
  const certificate = pair && { cert: readFileSync(pair.certFile), key: readFileSync(pair.keyFile) };
  const socket = connect({ host: '127.0.0.1', port, ca: readFileSync(ca), ...certificate, ...options });
  closers.push(() => socket.destroy());
  const session = new Promise<Buffer>((resolve) => socket.once('session', resolve));
  return new Promise((resolve) => {
    socket.on('error', () => {});
    socket.once('data', () => resolve({ isServed: true, socket, session }));
    socket.once('close', () => resolve({ isServed: false, socket, session }));
  });
}

const isServed = async (...args: Parameters<typeof connectTo>) => (await connectTo(...args)).isServed;

describe('a TLS server', () => {
  test('accepts all clients if it requests no certificate', async () => {
    const served = await serve({});
    assert.equal(await isServed(served, undefined), true);
    assert.equal(await isServed(served, client), true);
    assert.deepEqual(served.logger.lines, []);
  });

  test('accepts only clients with a certificate of its authority, and logs the reason for each rejection', async () => {
    const served = await serve({ trustedCaFile: ca });
    assert.equal(await isServed(served, client), true);
    assert.equal(await isServed(served, undefined), false);
    assert.equal(await isServed(served, new Authority('other').issueFiles(files)), false);
    const [yesterday, before] = [new Date(Date.now() - 3_600_000), new Date(Date.now() - 7_200_000)];
    const expired = authority.issueFiles(files, { notBefore: before, notAfter: yesterday });
    assert.equal(await isServed(served, expired), false);
    const serversOnly = authority.issueFiles(files, { usages: ['server'] });
    assert.equal(await isServed(served, serversOnly), false);
    assert.deepEqual(served.logger.rejections, [
      "tls: client didn't provide a certificate",
      'tls: failed to verify certificate: x509: certificate signed by unknown authority',
      'tls: failed to verify certificate: x509: certificate has expired or is not yet valid',
      'tls: failed to verify certificate: x509: certificate specifies an incompatible key usage',
    ]);
    for (const line of served.logger.lines) assert.match(String(line['remote-addr']), /^127\.0\.0\.1:\d+$/);
  });

  test('logs that a member has closed a handshake, without blaming the certificate', async () => {
    const served = await serve({}, 'peer');
    const rejection = { checkServerIdentity: () => new Error('not allowed') };
    assert.equal(await isServed(served, undefined, rejection), false);
    assert.equal(await isServed(served, undefined), true);
    assert.deepEqual(served.logger.rejections, [
      'the peer has closed the connection during the TLS handshake; its log may tell why',
    ]);
  });

  test('accepts only allowed common names or allowed host names', async () => {
    const byName = await serve({ trustedCaFile: ca, allowedCommonNames: ['client'] });
    assert.equal(await isServed(byName, client), true);
    assert.equal(await isServed(byName, own), false);
    assert.deepEqual(byName.logger.rejections, ['client certificate authentication failed']);
    const byHost = await serve({ trustedCaFile: ca, allowedHostnames: ['client.example'] });
    assert.equal(await isServed(byHost, client), true);
    assert.equal(await isServed(byHost, own), false);
    assert.deepEqual(byHost.logger.lines[0]?.['ip-addresses'], ['127.0.0.1']);
  });

  test('rejects clients below the minimum version and clients without a common cipher suite', async () => {
    const modern = await serve({ minVersion: 'TLS1.3' });
    assert.equal(await isServed(modern, undefined, { maxVersion: 'TLSv1.2' }), false);
    assert.equal(await isServed(modern, undefined), true);
    const old = await serve({ maxVersion: 'TLS1.2', cipherSuites: ['TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384'] });
    const { socket } = await connectTo(old, undefined);
    assert.deepEqual([socket.getProtocol(), socket.getCipher().name], ['TLSv1.2', 'ECDHE-ECDSA-AES256-GCM-SHA384']);
    assert.equal(await isServed(old, undefined, { ciphers: 'ECDHE-ECDSA-AES128-GCM-SHA256' }), false);
    assert.deepEqual(modern.logger.rejections, ['tls: client offered only unsupported versions']);
    assert.deepEqual(old.logger.rejections, ['tls: no cipher suite supported by both client and server']);
  });

  test('rejects clients that do not use TLS or close the connection', async () => {
    const served = await serve({});
    const plain = connectPlain(served.port, '127.0.0.1');
    plain.on('error', () => {});
    plain.end('GET / HTTP/1.1\r\n\r\n');
    plain.resume();
    await once(plain, 'close');
    const silent = connectPlain(served.port, '127.0.0.1');
    await once(silent, 'connect');
    silent.destroy();
    assert.equal(await isServed(served, undefined), true);
    assert.equal(served.logger.rejections[0], 'tls: first record does not look like a TLS handshake');
    for (const { level, error } of served.logger.lines.slice(1)) assert.deepEqual([level, error], ['debug', 'EOF']);
  });
});

describe('a TLS server whose files change', () => {
  function replace(pair: PairFiles, by: { readonly cert: string; readonly key: string }): void {
    files.write(by.cert, basename(pair.certFile));
    files.write(by.key, basename(pair.keyFile));
  }

  const subjectSeen = async (served: TestServer) =>
    (await connectTo(served, undefined)).socket.getPeerCertificate().subject.CN;

  test('uses a new certificate from the next handshake on, and keeps the open connections', async () => {
    const pair = authority.issueFiles(files, { commonName: 'before' });
    const served = await serve(pair);
    const { socket } = await connectTo(served, undefined);
    replace(pair, authority.issue({ commonName: 'after' }));
    assert.equal(await subjectSeen(served), 'after');
    served.accepted[0]?.write('still');
    const [bytes] = (await once(socket, 'data')) as [Buffer];
    assert.equal(bytes.toString(), 'still');
  });

  test('keeps the previous files if the new ones are invalid or incomplete, and logs this once', async () => {
    const pair = authority.issueFiles(files, { commonName: 'before' });
    const served = await serve(pair);
    const next = authority.issue({ commonName: 'after' });
    replace(pair, { cert: next.cert, key: readFileSync(pair.keyFile, 'utf8') });
    assert.equal(await subjectSeen(served), 'before');
    assert.equal(await subjectSeen(served), 'before');
    assert.deepEqual(
      served.logger.lines.map(({ error }) => error),
      [
        `tls: private key does not match public key: ${pair.keyFile} is not the key of the certificate in ${pair.certFile}`,
      ],
    );
    replace(pair, { cert: 'no certificate', key: next.key });
    assert.equal(await subjectSeen(served), 'before');
    rmSync(pair.certFile);
    assert.equal(await subjectSeen(served), 'before');
    replace(pair, next);
    assert.equal(await subjectSeen(served), 'after');
  });

  test('uses a new authority, also for clients that resume a session', async () => {
    const bundle = files.write(authority.certificate);
    const served = await serve({ trustedCaFile: bundle });
    const session = await (await connectTo(served, client)).session;
    const resumed = await connectTo(served, client, { session });
    assert.equal(resumed.socket.isSessionReused(), true);
    const other = new Authority('other');
    files.write(other.certificate, basename(bundle));
    assert.equal(await isServed(served, client), false);
    assert.equal(await isServed(served, client, { session }), false);
    assert.equal(await isServed(served, other.issueFiles(files)), true);
    files.write('cut short', basename(bundle));
    assert.equal(await isServed(served, other.issueFiles(files)), true);
  });

  test('uses a new revocation list from the next handshake on', async () => {
    const serialNumber = Buffer.from('0fa0', 'hex');
    const revoked = authority.issueFiles(files, { serialNumber });
    const crlFile = files.write(authority.revoke(Buffer.of(7)));
    const served = await serve({ trustedCaFile: ca, crlFile });
    const session = await (await connectTo(served, revoked)).session;
    files.write(authority.revoke(Buffer.of(7), serialNumber), basename(crlFile));
    assert.equal(await isServed(served, revoked), false);
    assert.equal(await isServed(served, revoked, { session }), false);
    assert.equal(await isServed(served, client), true);
    const text = 'transport: certificate serial 0fa0 revoked';
    assert.deepEqual(served.logger.rejections, [text, text]);
  });

  test('rejects new clients while the revocation list is unreadable, and keeps the open connections', async () => {
    const crlFile = `${files.path}/changing.crl`;
    const writeList = () => files.write(pem('X509 CRL', authority.revoke()), 'changing.crl');
    const served = await serve({ trustedCaFile: ca, crlFile });
    assert.equal(await isServed(served, client), false);
    writeList();
    const session = await (await connectTo(served, client)).session;
    for (const damage of [() => files.write('no list', 'changing.crl'), () => rmSync(crlFile)]) {
      damage();
      assert.equal(await isServed(served, client), false);
      assert.equal(await isServed(served, client, { session }), false);
      writeList();
      assert.equal(await isServed(served, client), true);
    }
    assert.equal(served.accepted[0]?.destroyed, false);
    const [missing, malformed] = [`open ${crlFile}: no such file or directory`, 'x509: malformed crl'];
    assert.deepEqual(served.logger.rejections, [missing, malformed, malformed, missing, missing]);
    assert.equal(served.logger.lines.filter((line) => 'crl-file' in line).length, 3);
  });
});

test('a server can have a certificate with a SHA-1 signature, but rejects such client certificates', async () => {
  const weak = authority.issueFiles(files, { digest: 'sha1', commonName: 'old' });
  const served = await serve({ ...weak, trustedCaFile: ca });
  // This client accepts the weak signature.
  const { socket } = await connectTo(served, client, { ciphers: 'DEFAULT:@SECLEVEL=0' });
  assert.equal(socket.getPeerCertificate().subject.CN, 'old');
  assert.equal(await isServed(served, weak, { ciphers: 'DEFAULT:@SECLEVEL=0' }), false);
  // OpenSSL rejects the certificate itself, and the algorithm is not known.
  assert.equal(served.logger.rejections.length, 1);
  assert.match(String(served.logger.rejections[0]), /x509: .*insecure algorithm( ECDSA-SHA1$|, short key)/);
});

test('many simultaneous handshakes all succeed', async () => {
  const served = await serve({ trustedCaFile: ca });
  const results = await Promise.all(Array.from({ length: 100 }, () => isServed(served, client)));
  assert.ok(results.every((isServed) => isServed));
  assert.deepEqual(served.logger.lines, []);
});
