import { etcdserverpb, services } from '@quorate/api';
import { GrpcStatus, type UnaryCallback } from '@quorate/transport';
import type { Cancellable, Upstream, UpstreamOptions, UpstreamStream } from './upstream.ts';

const { RangeResponseRaw, TxnRequest, TxnResponseRaw, ResponseHeader } = etcdserverpb;
const { Range, Txn } = services.KV.methods;

/** A read fails after this average number of retries per server, as in etcd. */
const retriesPerServer = 5;
const noGreaterRevision = 'etcdclient: no cluster members have a revision higher than the previously received revision';

/**
 * Makes sure that a read never returns an older revision than an earlier response. If a response is older, it sends
 * the request to the next server. It never repeats a transaction that may write, although a restored cluster responds
 * to it with an older revision.
 */
export class OrderedUpstream implements Upstream {
  private readonly upstream: Upstream;
  private readonly servers: () => number;
  /** No response had a higher revision. */
  private revision = 0;

  /** @param servers returns the number of servers, which `upstream` uses in turn */
  constructor(upstream: Upstream, servers: () => number) {
    this.upstream = upstream;
    this.servers = servers;
  }

  unary(path: string, request: Uint8Array, options: UpstreamOptions, callback: UnaryCallback): Cancellable {
    if (path !== Range.path && path !== Txn.path) return this.upstream.unary(path, request, options, callback);
    // Responses to concurrent calls do not count.
    const revisionMin = this.revision;
    let attemptsLeft = retriesPerServer * this.servers();
    let current: Cancellable | undefined;
    const attempt = () => {
      current = this.upstream.unary(path, request, options, (code, message, response, unprocessed) => {
        if (response !== null) {
          const revision = revisionOf(path, response);
          if (revision < revisionMin && isRead(path, request)) {
            if (attemptsLeft-- > 0) attempt();
            else callback(GrpcStatus.unknown, noGreaterRevision, null);
            return;
          }
          this.revision = Math.max(this.revision, revision);
        }
        callback(code, message, response, unprocessed);
      });
    };
    attempt();
    return { cancel: () => current?.cancel() };
  }

  stream(path: string, options: UpstreamOptions): UpstreamStream {
    return this.upstream.stream(path, options);
  }
}

function revisionOf(path: string, response: Uint8Array): number {
  const { header } = path === Range.path ? RangeResponseRaw.decode(response) : TxnResponseRaw.decode(response);
  return header === undefined ? 0 : ResponseHeader.decode(header).revision;
}

function isRead(path: string, request: Uint8Array): boolean {
  if (path === Range.path) return true;
  const { success, failure } = TxnRequest.decode(request);
  return [...success, ...failure].every(({ requestRange }) => requestRange !== undefined);
}
