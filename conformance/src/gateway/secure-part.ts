import { mkdtempSync, readFileSync } from 'node:fs';
import { type ClientHttp2Session, type ClientHttp2Stream, connect, type IncomingHttpHeaders } from 'node:http2';
import { join } from 'node:path';
import { type ServerKind, waitUntil } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { CertificateAuthority } from '../tls/certificates.ts';
import { launchSecure } from '../tls/secure-server.ts';
import { compareResponses, type NamedResponses } from './compare-responses.ts';
import { formatResponse, showBody } from './format-response.ts';
import type { HttpResponse } from './http-client.ts';

const WAIT_MS = 10_000;
/** A range of the key `a` with its gRPC prefix. */
const rangeFrame = '\0\0\0\0\x03\x0a\x01a';

/**
 * With TLS the gateway of the reference also returns headers of its own HTTP server, as if they belonged to the call.
 */
const strayHeaders = /^grpc-metadata-(?:access-control-.*|trailer)$/;

/** One stream of an HTTP/2 connection. */
class Http2Exchange {
  text = '';
  status = 0;
  private headers: Record<string, string> = {};
  private isOver = false;
  readonly stream: ClientHttp2Stream;

  constructor(session: ClientHttp2Session, method: string, path: string, more: Record<string, string> = {}) {
    this.stream = session.request({ ':method': method, ':path': path, ...more });
    this.stream.on('response', (headers: IncomingHttpHeaders & { ':status'?: number }) => {
      this.status = headers[':status'] ?? 0;
      const own = Object.entries(headers).filter(([name]) => !name.startsWith(':') && !strayHeaders.test(name));
      this.headers = Object.fromEntries(own.map(([name, value]) => [name, String(value)]));
    });
    this.stream.setEncoding('utf8');
    this.stream.on('data', (chunk: string) => {
      this.text += chunk;
    });
    this.stream.on('error', () => {});
    this.stream.on('close', () => {
      this.isOver = true;
    });
  }

  async readAll(body?: string): Promise<HttpResponse> {
    this.stream.end(body);
    await waitUntil('the end of a stream', WAIT_MS, () => this.isOver);
    return { status: this.status, headers: this.headers, body: this.text };
  }

  lines(count: number): Promise<void> {
    return waitUntil(`${count} lines`, WAIT_MS, () => this.text.split('\n').length > count);
  }
}

/** Sends requests on a watch while responses arrive. */
async function watchText(session: ClientHttp2Session): Promise<string> {
  const watch = new Http2Exchange(session, 'POST', '/v3/watch');
  watch.stream.write('{"create_request":{"key":"YQ=="}}');
  await watch.lines(1);
  await new Http2Exchange(session, 'POST', '/v3/kv/put').readAll('{"key":"YQ==","value":"PCYr"}');
  await watch.lines(2);
  watch.stream.write('{"cancel_request":{"watch_id":"0"}}');
  await watch.lines(3);
  watch.stream.destroy();
  return showBody(watch.text);
}

/** Collects responses over TLS and HTTP/2 for a client with a certificate. */
async function collectResponses(kind: ServerKind, directory: string): Promise<NamedResponses> {
  const folder = mkdtempSync(join(directory, `secure-${kind}-`));
  const authority = await CertificateAuthority.create(folder, 'authority');
  const { cert, key } = await authority.issue('client');
  const tls = [`--cert-file=${cert}`, `--key-file=${key}`, `--trusted-ca-file=${authority.file}`, '--client-cert-auth'];
  const server = await launchSecure(kind, folder, tls);
  const session = connect(`https://${server.endpoint}`, {
    ca: readFileSync(authority.file),
    cert: readFileSync(cert),
    key: readFileSync(key),
  });
  session.on('error', () => {});
  const responses = new Map<string, string>();
  const request = async (method: string, path: string, body?: string, more?: Record<string, string>): Promise<void> => {
    const response = await new Http2Exchange(session, method, path, more).readAll(body);
    // The error text for an invalid body comes from a library.
    responses.set(
      `${responses.size + 1} ${method} ${path}`,
      formatResponse(response, { anyMessage: response.status === 400 && path === '/v3/kv/range' }),
    );
  };
  try {
    await request('GET', '/health');
    await request('HEAD', '/version');
    await request('OPTIONS', '/anything', undefined, { origin: `https://${server.endpoint}` });
    await request('GET', '//health');
    await request('POST', '/v3/kv/put', '{"key":"YQ=="}');
    await request('POST', '/v3/kv/range', '{"key":5');
    await request('POST', '/v3/lease/keepalive', '{"ID":"1"}{"ID":"2"}');
    const grpc = new Http2Exchange(session, 'POST', '/etcdserverpb.KV/Range', { 'content-type': 'application/grpc' });
    const called = await grpc.readAll(rangeFrame);
    responses.set(
      'gRPC',
      `${called.status} ${called.headers['content-type']}, has a response: ${called.body.length > 5}`,
    );
    responses.set('a watch', await watchText(session));
    await request('POST', '/v3/auth/role/add', '{"name":"root"}');
    await request('POST', '/v3/auth/user/add', '{"name":"root","password":"pw"}');
    await request('POST', '/v3/auth/user/grant', '{"user":"root","role":"root"}');
    await request('POST', '/v3/auth/enable', '');
    await request('POST', '/v3/kv/range', '{"key":"YQ=="}');
    await request('GET', '/health');
    return responses;
  } finally {
    session.destroy();
    await server.stop();
  }
}

/** Checks HTTP/2 over TLS, and the effect of a certificate with a user name on the gateway. */
export function runSecure(options: Options, report: Report, directory: string): Promise<void> {
  return compareResponses('gateway: TLS', options, report, (kind) => collectResponses(kind, directory));
}
