import type { MessageCodec } from './codec.ts';
import type { LoadRequest, LoadResponse, SizesRequest, SizesResponse } from './load-messages.ts';
import type { Method } from './services.ts';
import { decodeUtf8Lossy, encodeUtf8 } from './utf8.ts';

const service = 'quorate.Load';

function jsonCodec<Message>(name: string): MessageCodec<Message> {
  const encode = (message: Message) => encodeUtf8(JSON.stringify(message));
  return {
    name,
    fields: [],
    create: (init) => ({ ...init }) as Message,
    decode: (bytes, start = 0, end = bytes.length) => JSON.parse(decodeUtf8Lossy(bytes, start, end)),
    byteLength: (message) => encode(message).length,
    write(message, target, position) {
      const bytes = encode(message);
      target.set(bytes, position);
      return position + bytes.length;
    },
    encode,
  };
}

function jsonMethod<Request, Response>(name: string, httpPath: string): Method<Request, Response> {
  return {
    name,
    service,
    path: `/${service}/${name}`,
    request: jsonCodec(`quorate.${name}Request`),
    response: jsonCodec(`quorate.${name}Response`),
    clientStreaming: false,
    serverStreaming: false,
    http: [{ verb: 'POST', path: httpPath }],
    isJson: true,
  };
}

/** The methods that only Quorate has. They are not in `services`, which describes the API of etcd. */
export const loadMethods = {
  Report: jsonMethod<LoadRequest, LoadResponse>('Report', '/v3/quorate/load'),
  Sizes: jsonMethod<SizesRequest, SizesResponse>('Sizes', '/v3/quorate/sizes'),
} as const;

/** The largest values of the fields of the requests. */
export const loadLimits = { secondsMax: 60, depthMax: 8, entriesMax: 1000 } as const;
