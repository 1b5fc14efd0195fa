import { once } from 'node:events';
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
  /** Leaves a stream open after its first response. */
  send(path: string, call: Call): Promise<Reply>;
  cancelStreams(): void;
  close(): void;
}

const statusOf = (code: number, message: string): Reply => ({
  status: code === GrpcStatus.OK ? 'no response' : `${grpcStatusName(code)}: ${message}`,
});

function runAll(callbacks: (() => void)[]): void {
  for (const callback of callbacks.splice(0)) callback();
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
    send: (path, { method, request, token }) =>
      new Promise((resolve) => {
        const stream = client.stream(path, { metadata: token === undefined ? [] : [[tokenName, token]] });
        stream.onMessage((bytes) => resolve({ response: method.response.decode(copyBytes(bytes)) }));
        stream.onEnd(({ code, message }) => resolve(statusOf(code, message)));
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
    send: (path, { method, request, token }) =>
      new Promise((resolve, reject) => {
        const headers = token === undefined ? {} : { authorization: token };
        const sent = httpRequest(`http://${address}${path}`, { method: 'POST', agent, headers }, (response) => {
          const lines = createInterface(response).on('error', reject);
          lines.once('line', (line) => resolve(replyOf(method, response.statusCode, line)));
          lines.on('close', () => resolve(statusOf(GrpcStatus.OK, '')));
        });
        sent.on('error', reject).end(jsonOf(method, request));
        if (method.serverStreaming) cancels.push(() => sent.destroy());
      }),
    cancelStreams: () => runAll(cancels),
    close: () => agent.destroy(),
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
