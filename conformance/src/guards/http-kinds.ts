import { services } from '@quorate/api';
import type { RandomChoices } from '../support/random-choices.ts';
import { frame, JSON_BYTES, join, plausibleFields, repeatTo } from './bodies.ts';
import { TENANT } from './data.ts';
import type { RequestKind } from './request-kind.ts';
import type { Protocol, Request } from './sender.ts';

const { Range } = services.KV.methods;

/** V8 starts a profile in one step, which grows with the heap. */
const PROFILE_WAIT_MS_MAX = 1500;

const pages = [
  ...['/', '/metrics', '/health', '/version', '/livez', '/readyz', '/readyz/linearizable_read', '/v3', '/v2/keys'],
  ...['/dashboard', '/dashboard/', '/dashboard/missing', '/unknown', '/debug/vars', '/debug/requests'],
  ...['', 'cmdline', 'profile', 'heap'].map((name) => `/debug/pprof/${name}`),
];

/** The headers that the member reads, by the requests in which it reads them. */
const headersByUse = {
  grpc: [
    ...['token', 'authorization', 'user-agent', 'client-api-version', 'hasleader', 'content-type', 'grpc-timeout'],
    ...['grpc-encoding', 'grpc-accept-encoding', 'grpcgateway-accept', 'grpcgateway-user-agent', 'traceparent'],
    ...['tracestate', 'baggage', ':authority', ':path', 'unknown', 'unknown-bin'],
  ],
  json: [
    ...['authorization', 'user-agent', 'accept', 'content-type', 'cookie', 'host', 'origin', 'referer', 'expect'],
    ...['grpc-timeout', 'x-forwarded-for', 'x-forwarded-host', 'grpc-metadata-token', 'grpc-metadata-hasleader'],
    ...['grpc-metadata-client-api-version', 'grpc-metadata-unknown', 'x-http-method-override'],
  ],
  page: ['accept', 'accept-encoding', 'if-none-match', 'host', 'origin', 'access-control-request-method'],
  http1: ['connection', 'upgrade', 'transfer-encoding', 'content-length', 'http2-settings'],
  websocket: [
    'cookie',
    'host',
    'origin',
    'referer',
    'sec-websocket-protocol',
    'sec-websocket-key',
    'sec-websocket-extensions',
  ],
};
type Use = keyof typeof headersByUse;

const httpVersion = (random: RandomChoices): Protocol => random.pick(['http1', 'http2']);

function smallRequest(use: Use, random: RandomChoices): Request {
  if (use === 'grpc') return { protocol: use, path: Range.path, body: frame(plausibleFields(Range.request)) };
  if (use === 'page') return { protocol: httpVersion(random), path: random.pick(['/', '/metrics', '/dashboard/']) };
  const body = join(JSON.stringify({ key: btoa(`${TENANT}key`) }));
  return { protocol: use === 'json' ? httpVersion(random) : use, path: '/v3/kv/range', body };
}

/** Returns a size of the headers that the protocol allows, and a number of requests. */
function headerLoad({ protocol }: Request, random: RandomChoices): { bytes: number; count: number; width: number } {
  const largest = protocol === 'grpc' || protocol === 'http2' ? 8_000_000 : 900_000;
  return {
    ...random.pick([
      { bytes: 12_000, count: 400 },
      { bytes: largest, count: 40 },
    ]),
    width: 40,
  };
}

function longHeader(use: Use, name: string, random: RandomChoices): Request {
  const request = smallRequest(use, random);
  const { bytes, ...load } = headerLoad(request, random);
  const text = repeatTo(random.pick(['a', '1', 'a,', 'a;q=1, ', '; ', 'a/', '%41']), bytes).toString();
  // Every value is new, so that a table of values grows.
  const salt = random.below(1e9);
  return {
    ...request,
    ...load,
    headers: (index) => ({ [name]: `${name === ':path' ? '/' : ''}${salt + index}${text}x` }),
  };
}

function manyHeaders(use: Use, random: RandomChoices): Request {
  const count = random.pick([1500, 30_000]);
  const headers = Object.fromEntries(Array.from({ length: count }, (_, index) => [`grpc-metadata-${index}`, 'a']));
  return { ...smallRequest(use, random), headers: () => headers, count: 16 };
}

const pageShapes: Readonly<Record<string, (path: string, random: RandomChoices) => Partial<Request>>> = {
  'long target': (path, random) => {
    const [start, unit] = random.pick([
      ['?', 'exclude=a&'],
      ['?seconds=', '9'],
      ['?fam=', '%41'],
      ['/', '../'],
      ['/', 'a/'],
      ['/', '/'],
    ] as const);
    return { path: `${path}${start}${repeatTo(unit, random.pick([12_000, 900_000]))}`, count: 40 };
  },
  'large body': () => ({ body: repeatTo('a', JSON_BYTES), count: 16 }),
  'many requests': (_, random) => {
    const headers = { 'accept-encoding': random.pick(['gzip', 'identity']) };
    return { headers: () => headers, count: 2000, width: 500, connections: 4 };
  },
  'unread responses': () => ({ protocol: 'http2', isUnread: true, count: 4000, connections: 8 }),
};

const uses = Object.keys(headersByUse) as Use[];

/** The kinds for the headers, and for the HTTP paths outside the JSON gateway. */
export const httpKinds: readonly RequestKind[] = [
  ...uses.flatMap((use) =>
    headersByUse[use].map(
      (name): RequestKind => ({
        family: `${use} long header`,
        target: name,
        build: (random) => longHeader(use, name, random),
      }),
    ),
  ),
  ...uses.map(
    (use): RequestKind => ({ family: 'many headers', target: use, build: (random) => manyHeaders(use, random) }),
  ),
  ...Object.entries(pageShapes).flatMap(([name, shape]) =>
    pages.map((page): RequestKind => {
      // A profile takes 30 seconds by default.
      const path = name !== 'long target' && /\/(profile|heap)$/.test(page) ? `${page}?seconds=0.2` : page;
      return {
        family: `page ${name}`,
        target: page,
        ...(page.endsWith('/profile') && { waitMsMax: PROFILE_WAIT_MS_MAX }),
        build: (random) => ({ protocol: httpVersion(random), path, ...shape(path, random) }),
      };
    }),
  ),
  {
    family: 'labels from a header',
    target: '',
    build: (random) => {
      const [text, salt] = [repeatTo('a', 4_000_000).toString(), random.below(1e9)];
      const headers = (index: number) => ({ 'client-api-version': `${salt + index}${text}` });
      return { ...smallRequest('grpc', random), headers, count: 40, width: 4 };
    },
  },
];
