// Sends a database from one pod to another. Both prove with TLS that they know a secret, which needs no certificate.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream, createWriteStream } from 'node:fs';
import { createServer, get } from 'node:https';
import { pipeline } from 'node:stream/promises';

/** With TLS 1.3, a server could present a certificate instead of the shared key. */
const tls = /** @type {const} */ ({ ciphers: 'ECDHE-PSK-CHACHA20-POLY1305', maxVersion: 'TLSv1.2' });
const idleMsMax = 60_000;
const keyOf = (secret) => createHash('sha256').update('quorate recovery\n').update(secret).digest();

/** Returns an HTTPS server that accepts only the clients with the secret. */
export const secretServer = (secret, handler) => createServer({ ...tls, pskCallback: () => keyOf(secret) }, handler);

/** Returns the TLS options of such a client. */
export const secretClient = (secret) => ({
  ...tls,
  pskCallback: () => ({ identity: 'member', psk: keyOf(secret) }),
  checkServerIdentity: () => undefined,
});

/** A saved snapshot is a database and its digest. */
async function* snapshotOf(path) {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path)) {
    hash.update(chunk);
    yield chunk;
  }
  yield hash.digest();
}

/** Returns a server that responds with the database, as a saved snapshot. */
export const databaseServer = (path, secret) =>
  secretServer(secret, (_, response) => {
    pipeline(snapshotOf(path), response).catch(console.error);
  });

/** Fails unless it has received the whole snapshot. */
export async function receiveSnapshot(host, port, path, secret) {
  const request = get({ ...secretClient(secret), host, port, agent: false, timeout: idleMsMax });
  request.on('timeout', () => request.destroy(new Error(`${host} does not respond on port ${port}`)));
  const [response] = await once(request, 'response');
  await pipeline(response, createWriteStream(path, { mode: 0o600 }));
}
