import { decodeRequest, type KeyRange, type Method, services, type v3electionpb } from '@quorate/api';
import { concatBytes, copyBytes, emptyBytes, utf8ToBytes } from '@quorate/base';
import type { GrpcServer } from '@quorate/transport';
import { forwardStream, relay } from './forwarding.ts';
import { forwardWrite, type KeyValueContext } from './kv-service.ts';

const { Lock, Unlock } = services.Lock.methods;
const { Campaign, Proclaim, Resign, Leader, Observe } = services.Election.methods;

type LeaderKey = v3electionpb.LeaderKey | undefined;

/** Moves the messages of a method into the namespace and back. */
interface Translation<Request, Response> {
  readonly prefix: (request: Request) => Request;
  /** Returns the keys that a prefixed request may write. */
  readonly written: (request: Request) => KeyRange[];
  readonly unprefix?: (response: Response) => Response;
}

const queueOf = ({ name }: { readonly name: Uint8Array }): KeyRange[] => [
  { key: concatBytes([name, utf8ToBytes('/')]), rangeEnd: concatBytes([name, utf8ToBytes('0')]) },
];
const singleKey = (key: Uint8Array = emptyBytes): KeyRange[] => [{ key, rangeEnd: emptyBytes }];

/**
 * Forwards v3lockpb.Lock and v3electionpb.Election. Their names are prefixes of keys, so a name in a namespace means
 * the same lock as for a client that builds the lock from keys.
 */
export function registerConcurrency(server: GrpcServer, context: KeyValueContext): void {
  const { namespace } = context;
  const prefixName = <T extends { readonly name: Uint8Array }>(message: T): T => ({
    ...message,
    name: namespace.prefixName(message.name),
  });
  const prefixLeader = <T extends { readonly leader: LeaderKey }>({ leader, ...rest }: T) =>
    ({ ...rest, leader: leader && { ...prefixName(leader), key: namespace.prefixKey(leader.key) } }) as T;
  const unprefixLeader = (leader: LeaderKey): LeaderKey =>
    leader && { ...leader, name: namespace.unprefixKey(leader.name), key: namespace.unprefixKey(leader.key) };
  const unprefixKeyValue = (response: v3electionpb.LeaderResponse): v3electionpb.LeaderResponse => ({
    ...response,
    kv: response.kv && namespace.unprefixKeyValue(response.kv),
  });
  forward(server, context, Lock, {
    prefix: prefixName,
    written: queueOf,
    unprefix: (response) => ({ ...response, key: namespace.unprefixKey(response.key) }),
  });
  forward(server, context, Unlock, {
    prefix: (request) => ({ ...request, key: namespace.prefixKey(request.key) }),
    written: ({ key }) => singleKey(key),
  });
  forward(server, context, Campaign, {
    prefix: prefixName,
    written: queueOf,
    unprefix: (response) => ({ ...response, leader: unprefixLeader(response.leader) }),
  });
  forward(server, context, Proclaim, { prefix: prefixLeader, written: ({ leader }) => singleKey(leader?.key) });
  forward(server, context, Resign, { prefix: prefixLeader, written: ({ leader }) => singleKey(leader?.key) });
  forward(server, context, Leader, { prefix: prefixName, written: () => [], unprefix: unprefixKeyValue });
  if (namespace.isEmpty) {
    forwardStream(server, context, Observe);
    return;
  }
  server.registerStream(
    Observe.path,
    (call) => {
      const prefix = (bytes: Uint8Array) => {
        const request = decodeRequest(call, Observe.request, bytes);
        return request && Observe.request.encode(prefixName(request));
      };
      relay(call, context, prefix, (bytes) =>
        Observe.response.encode(unprefixKeyValue(Observe.response.decode(bytes))),
      );
    },
    'server_stream',
  );
}

function forward<Request, Response>(
  server: GrpcServer,
  context: KeyValueContext,
  method: Method<Request, Response>,
  { prefix, written, unprefix }: Translation<NoInfer<Request>, NoInfer<Response>>,
): void {
  const { isEmpty } = context.namespace;
  const convert = (bytes: Uint8Array) =>
    isEmpty || unprefix === undefined ? bytes : method.response.encode(unprefix(method.response.decode(bytes)));
  server.registerUnary(method.path, (call, bytes) => {
    const requestBytes = copyBytes(bytes);
    const request = decodeRequest(call, method.request, requestBytes);
    if (request === undefined) return;
    const prefixed = prefix(request);
    forwardWrite(context, call, isEmpty ? requestBytes : method.request.encode(prefixed), written(prefixed), convert);
  });
}
