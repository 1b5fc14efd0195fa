import { createServer, type IncomingMessage, request, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { buffer } from 'node:stream/consumers';

type RequestFilter = (path: string, body: string) => boolean;

/** A reverse proxy between the browser and a server. Tests use it to interrupt the connection. */
export class Front {
  /** The address of the dashboard behind the proxy. */
  readonly url: string;
  private readonly server: Server;
  private isReachable = true;
  private holding: { readonly matches: RequestFilter; readonly responses: ServerResponse[] } | undefined;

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
      else forward(incoming, body, response, target, path.slice(prefix.length));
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

  /** Forwards new requests again. */
  stopHolding(): void {
    this.holding = undefined;
  }

  async close(): Promise<void> {
    await new Promise((resolve) => {
      this.server.close(resolve);
      this.server.closeAllConnections();
    });
  }
}

function forward(incoming: IncomingMessage, body: Buffer, response: ServerResponse, target: URL, path: string): void {
  const { method, headers } = incoming;
  const outgoing = request({ host: target.hostname, port: target.port, path, method, headers }, (answer) => {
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
