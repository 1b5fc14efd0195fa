import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type RequestOptions,
  request,
  type Server,
  type ServerResponse,
} from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { type Duplex, pipeline } from 'node:stream';
import { buffer } from 'node:stream/consumers';

type RequestFilter = (path: string, body: string) => boolean;

/** A complete response of the server. */
export interface ServerAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

/**
 * Handles one request. `forward` passes the request to the server. The result tells what the browser gets:
 * - a response
 * - `undefined`: the status 502 without JSON
 * - `disconnect`: a closed connection. A browser sends the request again if it has used that connection before.
 * - `truncate`: a connection that closes after the headers. A browser does not send the request again.
 */
export type Interceptor = (
  forward: () => Promise<ServerAnswer>,
) => Promise<ServerAnswer | 'disconnect' | 'truncate' | undefined>;

interface Interception {
  readonly matches: RequestFilter;
  readonly action: Interceptor;
  readonly done: PromiseWithResolvers<void>;
}

/** A reverse proxy between the browser and a server. Tests use it to interrupt the connection. */
export class Front {
  /** The address of the dashboard behind the proxy. */
  readonly url: string;
  private readonly server: Server;
  private isReachable = true;
  private passesUpgrades = true;
  private readonly upgraded = new Set<Duplex>();
  private holding: { readonly matches: RequestFilter; readonly responses: ServerResponse[] } | undefined;
  private interceptions: Interception[] = [];

  private constructor(server: Server, target: URL, prefix: string) {
    this.server = server;
    const { port } = server.address() as AddressInfo;
    this.url = `http://127.0.0.1:${port}${prefix}/dashboard/`;
    server.on('request', async (incoming: IncomingMessage, response: ServerResponse) => {
      const path = incoming.url ?? '/';
      const body = await buffer(incoming).catch(() => undefined);
      if (body === undefined || response.destroyed) return;
      if (!this.isReachable) response.writeHead(502).end();
      else if (!path.startsWith(`${prefix}/`)) response.writeHead(404).end();
      else if (this.holding?.matches(path, body.toString())) this.holding.responses.push(response);
      else {
        const options = { ...addressOf(target), path: path.slice(prefix.length), ...headOf(incoming) };
        const interception = this.interceptions.find(({ matches }) => matches(path, body.toString()));
        if (interception === undefined) return forward(options, body, response);
        this.interceptions = this.interceptions.filter((other) => other !== interception);
        interception.done.resolve(runInterceptor(interception.action, () => exchange(options, body), response));
      }
    });
    server.on('upgrade', (incoming: IncomingMessage, socket: Duplex, head: Buffer) => {
      const path = incoming.url ?? '/';
      this.upgraded.add(socket);
      socket.on('error', () => {}).once('close', () => this.upgraded.delete(socket));
      if (this.isReachable && this.passesUpgrades && path.startsWith(`${prefix}/`))
        tunnel(incoming, path.slice(prefix.length), socket, head, target);
      else socket.end('HTTP/1.1 502 Bad Gateway\r\nConnection: close\r\nContent-Length: 0\r\n\r\n');
    });
  }

  /** @param prefix what the proxy removes from the start of each path, for example `/etcd` */
  static async open(target: string, prefix = ''): Promise<Front> {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return new Front(server, new URL(target), prefix);
  }

  /** Closes all connections. The page can connect again at once. */
  disconnect(): void {
    this.server.closeAllConnections();
    for (const socket of this.upgraded) socket.destroy();
  }

  /** Rejects new WebSockets, so that the page watches with `fetch`, or passes them again. */
  setPassesUpgrades(passesUpgrades: boolean): void {
    this.passesUpgrades = passesUpgrades;
  }

  get socketCount(): number {
    return this.upgraded.size;
  }

  /** Makes all requests fail, or forwards them again. */
  setReachable(isReachable: boolean): void {
    this.isReachable = isReachable;
  }

  /**
   * Leaves the matching requests unanswered, and collects their responses in the result. A route of Playwright cannot
   * do this, because it does not get the body of a request from Firefox.
   */
  hold(matches: RequestFilter): readonly ServerResponse[] {
    this.holding = { matches, responses: [] };
    return this.holding.responses;
  }

  /** Passes the next matching request to `action`. Resolves when the result of the action is sent to the browser. */
  intercept(matches: RequestFilter, action: Interceptor): Promise<void> {
    const done = Promise.withResolvers<void>();
    this.interceptions.push({ matches, action, done });
    return done.promise;
  }

  /** Forwards new requests again, also those for which `intercept` waits. */
  stopHolding(): void {
    this.holding = undefined;
    this.interceptions = [];
  }

  async close(): Promise<void> {
    await new Promise((resolve) => {
      this.server.close(resolve);
      this.disconnect();
    });
  }
}

const addressOf = ({ hostname, port }: URL): RequestOptions => ({ host: hostname, port });
const headOf = ({ method, headers }: IncomingMessage): RequestOptions => ({ method, headers });

function forward(options: RequestOptions, body: Buffer, response: ServerResponse): void {
  const outgoing = request(options, (answer) => {
    response.writeHead(answer.statusCode ?? 502, answer.headers);
    response.flushHeaders();
    pipeline(answer, response, () => {});
  });
  outgoing.on('error', () => {
    if (!response.headersSent) response.writeHead(502);
    response.end();
  });
  // The page ends a watch by closing its request.
  response.on('close', () => outgoing.destroy());
  outgoing.end(body);
}

function tunnel({ rawHeaders }: IncomingMessage, path: string, socket: Duplex, head: Buffer, target: URL): void {
  const lines = rawHeaders.map((text, i) => (i % 2 === 0 ? `${text}: ` : `${text}\r\n`));
  const outgoing = connect(Number(target.port), target.hostname);
  outgoing.write(`GET ${path} HTTP/1.1\r\n${lines.join('')}\r\n`);
  outgoing.write(head);
  pipeline(socket, outgoing, () => {});
  pipeline(outgoing, socket, () => {});
}

async function exchange(options: RequestOptions, body: Buffer): Promise<ServerAnswer> {
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    request(options, resolve).on('error', reject).end(body);
  });
  return { status: answer.statusCode ?? 502, headers: answer.headers, body: await buffer(answer) };
}

async function runInterceptor(
  action: Interceptor,
  send: () => Promise<ServerAnswer>,
  response: ServerResponse,
): Promise<void> {
  let result: Awaited<ReturnType<Interceptor>>;
  try {
    result = await action(send);
  } finally {
    if (result === undefined) response.writeHead(502).end();
    else if (result === 'disconnect') response.destroy();
    else if (result === 'truncate')
      response.writeHead(200, { 'Content-Type': 'application/json' }).write('{', () => response.destroy());
    else response.writeHead(result.status, result.headers).end(result.body);
  }
}
