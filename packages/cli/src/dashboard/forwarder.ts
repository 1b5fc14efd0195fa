import { type ClientRequest, type IncomingMessage, request as requestHttp, type ServerResponse } from 'node:http';
import { type RequestOptions, request as requestHttps } from 'node:https';
import { certificateHeader, GrpcStatus } from '@quorate/api';
import { CodedError, hasCode, setRefreshableTimer } from '@quorate/base';
import { nodeClock, sharedResolver, timeoutSignal } from '@quorate/base/node';
import type { CertificateUser } from './certificate-user.ts';
import { connectionProblem, isHandshakeFailure } from './connection-problem.ts';

/** The paths of a member that the page needs. */
const forwarded = /^\/(?:v3\/|(?:metrics|health|version|livez|readyz)(?:$|[/?]))/;

/** The page sends values, and members accept requests of a few megabytes. */
const bodyBytesMax = 64 * 1024 * 1024;

/** These headers belong to one connection. */
const connectionHeaders: readonly string[] = ['connection', 'host', 'keep-alive', 'transfer-encoding', 'upgrade'];

/** These requests change nothing, so that another endpoint may repeat them. */
const reading = /^\/v3\/(?:kv\/range|watch|cluster\/member\/list|lease\/(?:leases|timetolive)|auth\/authenticate)$/;

/** Tests the path that the member would get, in which `..` is resolved. */
export const isForwarded = (url: string): boolean =>
  forwarded.test(url) && forwarded.test(new URL(url, 'http://member').pathname);

/**
 * Passes requests to one of the members, and their responses back as they arrive. `?endpoint=N` in an address asks for
 * the endpoint with that number.
 */
export class Forwarder {
  private readonly endpoints: readonly URL[];
  private readonly tls: RequestOptions;
  private readonly silentMs: number;
  private readonly log: (line: string) => void;
  /** The last problem of each endpoint that fails. The page repeats its requests, so only a new problem is logged. */
  private readonly logged = new Map<URL, string>();
  /** The endpoint that gets the next request. */
  private current = 0;

  /**
   * @param silentMs an endpoint gets a probe if a request has waited for this time, and has twice the time to respond
   * to it
   */
  constructor(endpoints: readonly URL[], tls: RequestOptions, log: (line: string) => void, silentMs = 1_500) {
    this.log = log;
    this.silentMs = silentMs;
    this.endpoints = endpoints;
    this.tls = tls;
  }

  /** @param user makes the call, as soon as an endpoint responds */
  async forward(request: IncomingMessage, response: ServerResponse, user?: CertificateUser): Promise<void> {
    // The page asks each endpoint for its state, and names the endpoints in its advice.
    response.setHeader('Quorate-Endpoints', this.endpoints.map(({ origin }) => origin).join(','));
    const body = user === undefined ? await readBody(request) : Buffer.alloc(0);
    if (body === undefined) {
      respond(response, 413, 'the request is too large');
      return;
    }
    const chosen = /[?&]endpoint=(\d+)$/.exec(request.url ?? '')?.[1];
    const attempts = chosen === undefined ? this.endpoints.length : 1;
    const first = this.current;
    const isRepeatable = user !== undefined || request.method === 'GET' || reading.test(request.url ?? '');
    const problems: string[] = [];
    let isTimeout = false;
    for (let i = 0; i < attempts && !response.destroyed; i++) {
      const index = (chosen === undefined ? first + i : Number(chosen)) % this.endpoints.length;
      const endpoint = this.endpoints[index] as URL;
      try {
        if (user === undefined) await this.send(endpoint, request, body, response);
        else {
          await this.reach(endpoint);
          if (!response.destroyed) user.serve(endpoint, request, response);
        }
        this.logged.delete(endpoint);
        return;
      } catch (error) {
        if (response.headersSent || response.destroyed) {
          response.destroy();
          return;
        }
        problems.push(this.report(endpoint, error as Error));
        isTimeout = hasCode(error, 'connection/timeout');
        if (index === this.current) this.current = (index + 1) % this.endpoints.length;
        // Another endpoint must not repeat a request that this one may have processed.
        if (!isRepeatable && !isUnsent(error)) break;
      }
    }
    const problem = problems.join(' ');
    respond(response, 502, `no endpoint can be reached: ${problem}`, { outage: { problem, isTimeout } });
  }

  private report(endpoint: URL, error: Error): string {
    const problem = connectionProblem(endpoint, error);
    if (this.logged.get(endpoint) !== problem) this.log(problem);
    this.logged.set(endpoint, problem);
    return problem;
  }

  /** Rejects if the endpoint does not respond. */
  private reach(endpoint: URL): Promise<void> {
    return new Promise((resolve, reject) => {
      const sent = open(new URL('/version', endpoint), this.tls, (answer) => resolve(void answer.resume()));
      this.failIfSilent(endpoint, sent.on('error', reject).end());
    });
  }

  /** Rejects if the endpoint does not respond. */
  private send(endpoint: URL, source: IncomingMessage, body: Buffer, response: ServerResponse): Promise<void> {
    return new Promise((resolve, reject) => {
      // The command has checked the page. A member must not take the request for that of a foreign or rebound page.
      const pageHeaders = source.method === 'POST' ? ['origin'] : ['origin', 'user-agent'];
      // A visitor must not ask the member for the user of the command's certificate.
      const dropped = [...connectionHeaders, ...pageHeaders, certificateHeader];
      const headers = Object.entries(source.headers).filter(([name]) => !dropped.includes(name));
      const url = new URL(source.url ?? '/', endpoint);
      const options = { ...this.tls, method: source.method, headers: Object.fromEntries(headers) };
      const sent = open(url, options as RequestOptions, (answer) => {
        const passed = Object.entries(answer.headers).filter(([name]) => !connectionHeaders.includes(name));
        response.writeHead(answer.statusCode ?? 502, Object.fromEntries(passed));
        answer.pipe(response);
        answer.on('error', reject);
        answer.on('end', resolve);
      });
      // A watch ends when the page is closed.
      response.on('close', () => sent.destroy());
      sent.on('error', reject);
      sent.end(body);
      this.failIfSilent(endpoint, sent);
    });
  }

  /** A request may take minutes, so it has no timeout. It fails if its member responds to no other request either. */
  private failIfSilent(endpoint: URL, sent: ClientRequest): void {
    let isWaiting = true;
    const timer = setRefreshableTimer(nodeClock, this.silentMs, () => {
      const probe = open(endpoint, { ...this.tls, signal: timeoutSignal(2 * this.silentMs) }, (answer) => {
        answer.resume();
        if (isWaiting) timer.refresh();
      });
      const silence = () => new CodedError('connection/timeout', `${endpoint.host} does not respond`);
      probe.on('error', () => isWaiting && sent.destroy(silence())).end();
    });
    const stop = (): void => {
      isWaiting = false;
      timer.cancel();
    };
    sent.once('response', stop).once('close', stop);
  }
}

function open(url: URL, options: RequestOptions, onResponse: (answer: IncomingMessage) => void): ClientRequest {
  return (url.protocol === 'https:' ? requestHttps : requestHttp)(
    url,
    { ...options, lookup: sharedResolver.lookup },
    onResponse,
  );
}

function isUnsent(error: unknown): boolean {
  const { code = '', syscall } = error as NodeJS.ErrnoException;
  if (isHandshakeFailure(error as Error)) return true;
  // An open connection can lose its route, too.
  if (syscall === 'read' || syscall === 'write') return false;
  return ['ECONNREFUSED', 'ENOTFOUND', 'EHOSTUNREACH', 'ENETUNREACH', 'EAI_AGAIN'].includes(code);
}

async function readBody(request: IncomingMessage): Promise<Buffer | undefined> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request) {
    size += (chunk as Buffer).length;
    if (size > bodyBytesMax) return undefined;
    chunks.push(chunk as Buffer);
  }
  return Buffer.concat(chunks);
}

/** Sends an error in the form of the gateway, which the page understands. */
export function respond(response: ServerResponse, status: number, message: string, details = {}): void {
  if (response.headersSent || response.destroyed) return;
  response.writeHead(status, { 'Content-Type': 'application/json' });
  response.end(JSON.stringify({ code: GrpcStatus.Unavailable, message, ...details }));
}
