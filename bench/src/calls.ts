import type { Init, Method } from '@quorate/api';
import type { ClientStream, GrpcClient } from '@quorate/transport';

export type Metadata = [string, string][];

const encode = <Q, A>({ request }: Method<Q, A>, fields: Init<Q>): Uint8Array => request.encode(request.create(fields));

export async function call<Q, A>(
  client: GrpcClient,
  method: Method<Q, A>,
  request: Init<Q>,
  metadata: Metadata = [],
): Promise<A> {
  return method.response.decode(await client.unary(method.path, encode(method, request), { metadata }));
}

/** A stream whose responses are valid only during their callback. */
export interface TypedStream<Q> {
  readonly stream: ClientStream;
  send(request: Init<Q>): void;
}

export function openStream<Q, A>(
  client: GrpcClient,
  method: Method<Q, A>,
  onResponse: (response: A) => void,
  metadata: Metadata = [],
): TypedStream<Q> {
  const stream = client.stream(method.path, { metadata });
  stream.onMessage((bytes) => onResponse(method.response.decode(bytes)));
  stream.onEnd(() => {});
  return { stream, send: (request) => void stream.write(encode(method, request)) };
}
