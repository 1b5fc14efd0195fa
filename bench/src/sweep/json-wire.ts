import assert from 'node:assert/strict';
import { type Agent, type ClientRequest, request as httpRequest, type IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { fromJsonText, type Init, type MessageCodec, type Method, toJson } from '@quorate/api';
import { Responses, type Wire } from './wire.ts';

function encode<Q, A>({ request, isJson }: Method<Q, A>, fields: Init<Q>): string {
  const codec = request as MessageCodec<Q & object>;
  return JSON.stringify(isJson ? fields : toJson(codec, request.create(fields) as Q & object));
}

function decode<Q, A>({ response, isJson }: Method<Q, A>, json: string): A {
  return isJson ? JSON.parse(json) : fromJsonText(response as MessageCodec<A & object>, json);
}

/** Each line of a stream wraps its message in this way. */
const resultStart = '{"result":';

/** Returns a wire to the JSON gateway. It uses HTTP/1.1, as most clients of the gateway do. */
export function jsonWire(agent: Agent, address: string, headers: Record<string, string> = {}): Wire {
  const post = <Q, A>(method: Method<Q, A>, body: string, onResponse: (response: IncomingMessage) => void) =>
    httpRequest(`http://${address}${method.http[0]?.path}`, { agent, method: 'POST', headers }, onResponse).end(body);
  return {
    address,
    async call(method, request) {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        post(method, encode(method, request), resolve).on('error', reject);
      });
      const body = await text(response);
      if (response.statusCode !== 200) throw new Error(body);
      return decode(method, body);
    },
    open<Q, A>(method: Method<Q, A>, requests: readonly Init<Q>[]): Responses<A> {
      const [request, ...others] = requests;
      assert(request !== undefined && others.length === 0, 'a stream of the gateway has exactly one request');
      const responses = new Responses<A>(() => sent.destroy());
      const fail = (error: Error): void => responses.finish(error);
      const sent: ClientRequest = post(method, encode(method, request), (response) => {
        createInterface({ input: response })
          .on('line', (line) => {
            if (line.startsWith(resultStart)) responses.push(decode(method, line.slice(resultStart.length)));
            else fail(new Error(line));
          })
          .on('error', fail)
          .on('close', () => responses.finish('ok'));
      }).on('error', fail);
      return responses;
    },
    withToken: (token) => jsonWire(agent, address, { authorization: token }),
  };
}
