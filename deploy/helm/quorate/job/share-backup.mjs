// Lets `quorate recover` read a backup whose volume only another pod can mount. That pod serves the two calls of S3
// that the command uses, so the command fetches only the files that it needs.
import { createReadStream } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { createServer as createTcpServer } from 'node:net';
import { join, posix } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { connect } from 'node:tls';
import { secretClient, secretServer } from './send-database.mjs';

export const sharedLocation = 's3://backup';

/** Returns undefined for a file that the backup job has just removed. */
const unlessMissing = (promise) =>
  promise.catch((error) => (error.code === 'ENOENT' ? undefined : Promise.reject(error)));

async function listing(directory, prefix) {
  const items = [];
  for (const name of (await unlessMissing(readdir(directory))) ?? []) {
    const found = await unlessMissing(stat(join(directory, name)));
    const key = encodeURIComponent(prefix + name);
    if (found?.isDirectory()) items.push(`<CommonPrefixes><Prefix>${key}/</Prefix></CommonPrefixes>`);
    else if (found !== undefined && !name.endsWith('.unfinished'))
      items.push(`<Contents><Key>${key}</Key><Size>${found.size}</Size></Contents>`);
  }
  return `<ListBucketResult><EncodingType>url</EncodingType>${items.join('')}</ListBucketResult>`;
}

async function respond(root, request, response) {
  const { pathname, searchParams } = new URL(request.url, 'http://backup');
  const prefix = searchParams.get('prefix');
  const name = posix.join('/', prefix ?? decodeURIComponent(pathname).replace(/^\/backup/, ''));
  const path = join(root, name);
  if (request.method === 'GET' && prefix !== null) return response.end(await listing(path, prefix));
  if (request.method !== 'GET') return response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>');
  const found = await unlessMissing(stat(path));
  if (found?.isFile() !== true) return response.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>');
  response.writeHead(200, { 'content-length': found.size, etag: `"${found.size}"` });
  await pipeline(createReadStream(path), response);
}

/** Returns a server for the backup in a directory. */
export const backupServer = (root, secret) =>
  secretServer(secret, (request, response) =>
    respond(root, request, response).catch((error) => {
      console.error(error);
      response.destroy();
    }),
  );

/** Returns a server that forwards its connections to a `backupServer`. It must listen only on the loopback address. */
export const backupTunnel = (host, port, secret) =>
  createTcpServer((socket) => {
    // The command reports a broken connection.
    pipeline(socket, connect({ ...secretClient(secret), host, port }), socket).catch(() => {});
  });

/** Returns the variables with which the command reads `sharedLocation` through a tunnel. */
export const tunnelEnv = (port) => ({
  AWS_ENDPOINT_URL_S3: `http://127.0.0.1:${port}`,
  AWS_ACCESS_KEY_ID: 'unused',
  AWS_SECRET_ACCESS_KEY: 'unused',
  no_proxy: '127.0.0.1',
  NO_PROXY: '127.0.0.1',
});
