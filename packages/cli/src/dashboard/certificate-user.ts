import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import type { ConnectionOptions } from 'node:tls';
import { allMethods, certificateUserHeader, loadMethods } from '@quorate/api';
import { silentLogger } from '@quorate/base';
import { NodeClock, NodeRandom, sharedResolver } from '@quorate/base/node';
import { EndpointPool, forwardMethods, type Upstream, type UpstreamOptions } from '@quorate/proxy';
import { createGrpcServer } from '@quorate/transport';
import { createGrpcClient } from '@quorate/transport/node';
import { makeJsonHandler } from 'quorate/parts';

const requestBytesMax = 64 * 1024 * 1024;
const responseBytesMax = 2 ** 31 - 1;
/** The forwarder has just reached the member, so the connection must not wait long after an outage. */
const reconnectMsMax = 500;
/** A member ignores the certificate of a call with the other metadata of a gateway. */
const passedMetadata: readonly string[] = ['authorization', 'hasleader'];

/**
 * Makes the calls of the page as the user of the command's certificate. It calls the members by gRPC, because the JSON
 * gateway of etcd rejects such a certificate.
 */
export class CertificateUser {
  readonly name: string;
  private readonly tls: ConnectionOptions;
  private readonly handlers = new Map<URL, RequestListener>();
  private readonly pools: EndpointPool[] = [];

  constructor(name: string, tls: ConnectionOptions) {
    this.name = name;
    this.tls = tls;
  }

  serve(endpoint: URL, request: IncomingMessage, response: ServerResponse): void {
    const handler = this.handlers.getOrInsertComputed(endpoint, () => this.openHandler(endpoint));
    response.setHeader(certificateUserHeader, encodeURIComponent(this.name));
    handler(request, response);
  }

  close(): void {
    for (const pool of this.pools) pool.close();
  }

  private openHandler({ protocol, hostname, port }: URL): RequestListener {
    const deps = { clock: new NodeClock(), random: new NodeRandom(), logger: silentLogger };
    const isSecure = protocol === 'https:';
    const client = createGrpcClient(deps, {
      address: `${hostname}:${port || (isSecure ? 443 : 80)}`,
      lookup: sharedResolver.lookup,
      limits: { messageBytesMax: responseBytesMax },
      backoffMaxMs: reconnectMsMax,
      ...(isSecure && { tls: this.tls }),
    });
    const passed = (options: UpstreamOptions): UpstreamOptions => ({
      ...options,
      metadata: options.metadata.filter(([name]) => passedMetadata.includes(name)),
    });
    const pool = new EndpointPool(() => client, [hostname]);
    this.pools.push(pool);
    const upstream: Upstream = {
      unary: (path, request, options, callback) => pool.unary(path, request, passed(options), callback),
      stream: (path, options) => pool.stream(path, passed(options)),
    };
    const server = createGrpcServer(deps, { limits: { messageBytesMax: requestBytesMax } });
    forwardMethods(server, { upstream, clock: deps.clock }, [...allMethods, ...Object.values(loadMethods)]);
    return makeJsonHandler(deps.clock, server);
  }
}
