import { EventEmitter, on, once } from 'node:events';
import { Agent, get, request as httpRequest } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { type AnyMethod, fromJsonText, GrpcStatus, grpcStatusName, toJson } from '@quorate/api';
import { copyBytes, silentLogger, utf8FromBytes } from '@quorate/base';
import { NodeClock, NodeRandom } from '@quorate/base/node';
import { createGrpcClient } from '@quorate/transport/node';

/** A call is decided by its first response, or by its status if it ends without a response. */
export type Reply = { readonly response: object } | { readonly status: string };

export interface Call {
  readonly method: AnyMethod;
  readonly request: object;
  readonly token: string | undefined;
}

/** Sends calls to one server in one protocol. */
export interface Connection {
  /** Returns the paths at which the protocol offers a method. */
  pathsOf(method: AnyMethod): readonly string[];
  /** Starts a call, and returns a function that waits for its next reply. */
  open(path: string, call: Call): () => Promise<Reply>;
  cancelStreams(): void;
  close(): void;
}

const statusOf = (code: number, message: string): Reply => ({
  status: code === GrpcStatus.OK ? 'no response' : `${grpcStatusName(code)}: ${message}`,
});

function runAll(callbacks: (() => void)[]): void {
  for (const callback of callbacks.splice(0)) callback();
}

/** Queues the replies that `start` reports. */
function queueReplies(
  start: (add: (reply: Reply) => void, fail: (error: Error) => void) => void,
): () => Promise<Reply> {
  const events = new EventEmitter();
  const replies = on(events, 'reply');
  // A stream that is cancelled has an error that nobody waits for.
  events.on('error', () => {});
  start(
    (reply) => events.emit('reply', reply),
    (error) => events.emit('error', error),
  );
  return async () => (await replies.next()).value?.[0];
}

/** @param tokenName is the name of the metadata that carries the token */
export function connectGrpc(address: string, tokenName: 'token' | 'authorization' = 'token'): Connection {
  const client = createGrpcClient(
    { clock: new NodeClock(), random: new NodeRandom(), logger: silentLogger },
    { address },
  );
  const cancels: (() => void)[] = [];
  return {
    pathsOf: ({ path }) => [path],
    open: (path, { method, request, token }) =>
      queueReplies((add) => {
        const stream = client.stream(path, { metadata: token === undefined ? [] : [[tokenName, token]] });
        stream.onMessage((bytes) => add({ response: method.response.decode(copyBytes(bytes)) }));
        stream.onEnd(({ code, message }) => add(statusOf(code, message)));
        stream.write(method.request.encode(method.request.create(request)));
        if (!method.clientStreaming) stream.end();
        if (method.serverStreaming) cancels.push(() => stream.cancel());
      }),
    cancelStreams: () => runAll(cancels),
    close: () => client.close(),
  };
}

export function connectJson(address: string): Connection {
  const agent = new Agent({ keepAlive: true });
  const cancels: (() => void)[] = [];
  return {
    pathsOf: ({ http }) => http.map(({ path }) => path),
    open: (path, { method, request, token }) =>
      queueReplies((add, fail) => {
        const headers = token === undefined ? {} : { authorization: token };
        const sent = httpRequest(`http://${address}${path}`, { method: 'POST', agent, headers }, (response) => {
          const lines = createInterface(response).on('error', fail);
          lines.on('line', (line) => add(replyOf(method, response.statusCode, line)));
          lines.on('close', () => add(statusOf(GrpcStatus.OK, '')));
        });
        sent.on('error', fail).end(jsonOf(method, request));
        if (method.serverStreaming) cancels.push(() => sent.destroy());
      }),
    cancelStreams: () => runAll(cancels),
    close: () => agent.destroy(),
  };
}

/** Offers only the methods that stream their requests. The others wait for the end of the body, also in etcd. */
export function connectWebSocket(address: string): Connection {
  const cancels: (() => void)[] = [];
  return {
    pathsOf: ({ http, clientStreaming }) => (clientStreaming ? http.map(({ path }) => path) : []),
    open: (path, { method, request, token }) =>
      queueReplies((add) => {
        const socket = new WebSocket(`ws://${address}${path}`, token === undefined ? [] : ['Bearer', token]);
        socket.onopen = () => socket.send(jsonOf(method, request));
        socket.onmessage = ({ data }) => add(replyOf(method, 200, data));
        socket.onclose = () => add(statusOf(GrpcStatus.OK, ''));
        cancels.push(() => socket.close());
      }),
    cancelStreams: () => runAll(cancels),
    close: () => runAll(cancels),
  };
}

function jsonOf({ isJson, request: codec }: AnyMethod, request: object): string {
  return isJson ? utf8FromBytes(codec.encode(request)) : JSON.stringify(toJson(codec, codec.create(request)));
}

/** A stream wraps each message in `result`, and its status in `error`. */
function replyOf(method: AnyMethod, httpStatus: number | undefined, line: string): Reply {
  const body = JSON.parse(line);
  const error = body.error?.code === undefined ? httpStatus !== 200 && body : body.error;
  if (error) return statusOf(error.code, error.message);
  if (method.isJson) return { response: body };
  return { response: fromJsonText(method.response, method.serverStreaming ? JSON.stringify(body.result) : line) };
}

/** Reads a page such as `/metrics`, and keeps no connection open. */
export async function readPage(address: string, path: string): Promise<string> {
  const [response] = await once(get(`http://${address}${path}`, { agent: false }), 'response');
  return text(response);
}
