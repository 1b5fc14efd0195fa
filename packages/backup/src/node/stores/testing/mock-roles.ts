import http from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import type { Env } from '../aws-profile.ts';
import type { S3Limits } from '../s3-limits.ts';
import { lastSigner, noKeys, openOnMock, startMock } from './fixtures.ts';
import { listen } from './mock-network.ts';
import { errorReply, tag } from './mock-s3.ts';

type Reply = readonly [status: number, body: string];

/** Returns credentials whose key id names the service and the number of the request. */
function serve({ url = '', headers }: http.IncomingMessage, action: string | null, count: number): Reply {
  if (url === '/latest/api/token') return [200, 'session'];
  const isInstance = url.startsWith('/latest/');
  if (isInstance && headers['x-aws-ec2-metadata-token'] !== 'session') return [401, ''];
  if (url.endsWith('/security-credentials/')) return [200, 'the-role'];
  // During an outage, EC2 serves expired credentials.
  const expiration = Date.now() + (isInstance ? -3_600_000 : 3_600_000);
  if (url.startsWith('/federation/')) {
    const roleCredentials = { accessKeyId: `sso-${count}`, secretAccessKey: 's', sessionToken: 't', expiration };
    return [200, JSON.stringify({ roleCredentials })];
  }
  const AccessKeyId = `${action ?? (isInstance ? 'instance' : 'container')}-${count}`;
  const values = { AccessKeyId, SecretAccessKey: 'secret', Expiration: new Date(expiration).toISOString() };
  if (action === null) return [200, JSON.stringify({ ...values, Token: 'token' })];
  const fields = Object.entries({ ...values, SessionToken: 'token' }).map(([name, value]) => tag(name, value));
  return [200, tag(`${action}Response`, tag(`${action}Result`, tag('Credentials', ...fields)))];
}

/** Starts S3, and one server on loopback that acts as STS, SSO, the agent of a container and the metadata service. */
export async function startRoles(t: TestContext, tls?: https.ServerOptions) {
  const s3 = await startMock(t);
  const requests: { headers: http.IncomingHttpHeaders; form: URLSearchParams }[] = [];
  /** Replaces the next responses. */
  const faults: (Reply | 'silence')[] = [];
  const server: http.Server = tls === undefined ? http.createServer() : https.createServer(tls);
  server.on('request', async (request, response) => {
    const form = new URLSearchParams(await text(request).catch(() => ''));
    requests.push({ headers: request.headers, form });
    const reply = faults.shift() ?? serve(request, form.get('Action'), requests.length);
    if (reply !== 'silence') response.writeHead(reply[0]).end(reply[1]);
  });
  const url = `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${await listen(t, server)}`;
  const endpoints = { AWS_ENDPOINT_URL: url, AWS_ENDPOINT_URL_S3: s3.url, AWS_EC2_METADATA_SERVICE_ENDPOINT: url };
  const open = async (env: Env = {}, limits: Partial<S3Limits> = { probeTimeoutMs: 15_000 }) => {
    const all = { ...noKeys, ...endpoints, AWS_EC2_METADATA_DISABLED: '', ...env };
    const store = await openOnMock(t, s3, { env: all, limits });
    return { store, signer: () => store.list('').then(() => lastSigner(s3)[0]) };
  };
  const signerWith = async (env: Env, limits?: Partial<S3Limits>) => (await open(env, limits)).signer();
  const expire = () => s3.inject('ListObjects', errorReply(400, 'ExpiredToken'));
  return { s3, server, url, requests, faults, open, signerWith, expire };
}
