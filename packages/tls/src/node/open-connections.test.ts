import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { silentLogger } from '@quorate/base';
import { Authority, CertificateFolder } from '../testing/authority.ts';
import { authority, type Issued, leaf } from '../testing/shape-builder.ts';
import { tlsSettings } from '../testing/tls-settings.ts';
import { writeRevocationList } from './certificate-writer.ts';
import { guardServer } from './guard-server.ts';
import { TlsMaterial } from './tls-material.ts';

const issuer = new Authority();
const root = authority(undefined, { name: 'root' });
const intermediate = authority(root);
const pairOf = (...sent: [Issued, ...Issued[]]) => ({
  cert: sent.map(({ pem }) => pem).join(''),
  key: sent[0].privateKey.export({ type: 'pkcs8', format: 'pem' }),
});

async function serve(t: TestContext, trusted: Issued) {
  const files = new CertificateFolder();
  t.after(() => files.remove());
  const revoke = (...revoked: Issued[]) => {
    const serials = revoked.map(({ serial }) => serial);
    return files.write(writeRevocationList(serials, { ...root, name: { commonName: 'root' } }, new Date()), 'crl');
  };
  const own = { ...issuer.issueFiles(files), trustedCaFile: files.write(trusted.pem, 'ca') };
  const settings = tlsSettings({ ...own, crlFile: revoke(), skipClientSanVerification: true });
  const material = await TlsMaterial.open(silentLogger, settings);
  const accepted: TLSSocket[] = [];
  const server = createServer(material.serverOptions, (socket) => {
    accepted.push(socket.on('error', () => {}));
    socket.write('!');
  });
  guardServer(server, material, { logger: silentLogger, endpoint: 'client' });
  t.after(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const open = async (pair: ReturnType<typeof pairOf>, session?: Buffer) => {
    const socket = connect({ host: '127.0.0.1', port, ca: issuer.certificate, ...pair, session });
    t.after(() => socket.destroy());
    const ticket = new Promise<Buffer>((resolve) => socket.once('session', resolve));
    await new Promise((resolve, reject) => socket.once('data', resolve).on('error', reject).once('close', reject));
    return { ticket };
  };
  /** Returns for each connection whether it is open once the server has read its files. */
  const states = async () => {
    // The first call may join a poll that began before the change.
    await material.refresh();
    await material.refresh();
    return accepted.map(({ destroyed }) => !destroyed);
  };
  return { files, accepted, revoke, open, states };
}

test('a new revocation list closes the connections of its certificates, also resumed ones, and no others', async (t) => {
  const { accepted, revoke, open, states } = await serve(t, root);
  const [first, second] = [leaf(root), leaf(root)];
  const below = pairOf(leaf(intermediate), intermediate);
  for (const owner of [first, first, second]) await open(pairOf(owner));
  await open(below, await (await open(below)).ticket);
  assert.equal(accepted[4]?.isSessionReused(), true);
  revoke(first);
  assert.deepEqual(await states(), [false, false, true, true, true]);
  revoke(first, intermediate);
  assert.deepEqual(await states(), [false, false, true, false, false]);
});

test('the revocation of an intermediate in the CA file closes the connections below it', async (t) => {
  const { revoke, open, states } = await serve(t, intermediate);
  await open(pairOf(leaf(intermediate)));
  revoke(intermediate);
  assert.deepEqual(await states(), [false]);
});

test('a connection outlasts its CA and a damaged list, but not its revocation', async (t) => {
  const { files, revoke, open, states } = await serve(t, root);
  const owner = leaf(root);
  await open(pairOf(owner));
  files.write(intermediate.pem, 'ca');
  files.write('no list', 'crl');
  assert.deepEqual(await states(), [true]);
  revoke(intermediate);
  assert.deepEqual(await states(), [true]);
  revoke(owner);
  assert.deepEqual(await states(), [false]);
});
