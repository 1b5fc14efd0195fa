import { gzipSync } from 'node:zlib';
import { type AnyMethod, allMethods, type Field, loadMethods, WireType } from '@quorate/api';
import type { RandomChoices } from '../support/random-choices.ts';
import {
  field,
  fieldPaths,
  frame,
  gzipBomb,
  JSON_BYTES,
  join,
  MESSAGE_BYTES,
  nest,
  nestJson,
  plausibleFields,
  repeat,
  repeatTo,
  UNKNOWN_FIELD,
  varint,
  WRITE_BYTES,
} from './bodies.ts';
import { TENANT } from './data.ts';
import type { RequestKind } from './request-kind.ts';
import type { Request } from './sender.ts';

type Shape = (method: AnyMethod, random: RandomChoices) => Partial<Request>;

const methods: readonly AnyMethod[] = [...allMethods, ...Object.values(loadMethods)];
const gzipHeaders = () => ({ 'grpc-encoding': 'gzip' });
const isText = ({ kind }: Field): boolean => kind === 'bytes' || kind === 'string';
const isNumber = ({ kind }: Field): boolean => kind.includes('int') || kind === 'enum';
const isRepeated = ({ label }: Field): boolean => label === 'repeated';
/** The requests of Quorate's own methods have no descriptors. */
const jsonFields = ['prefix', 'separator', 'depth', 'limit', 'seconds', 'unknown'];

/** Picks a field that passes the test. The path is empty if the request has no such field. */
function pickPath(method: AnyMethod, random: RandomChoices, test: (field: Field) => boolean): Field[] {
  const paths = fieldPaths(method.request).filter((path) => test(path.at(-1) as Field));
  return paths.length === 0 ? [] : random.pick(paths);
}

function longField(method: AnyMethod, random: RandomChoices, bytes: number): Buffer {
  const text = join(TENANT, repeatTo(random.pick(['a', 'a/', '\u0001', 'é']), bytes));
  if (method.isJson) return join(JSON.stringify({ prefix: text.toString() }));
  const path = pickPath(method, random, isText);
  return nest(method.request, path.slice(0, -1), field(path.at(-1)?.number ?? UNKNOWN_FIELD, text));
}

function emptyFields(method: AnyMethod, random: RandomChoices): Buffer {
  if (method.isJson) return join('{"prefix":[', repeatTo('{},', MESSAGE_BYTES), '{}]}');
  const repeated = pickPath(method, random, isRepeated);
  const path =
    repeated.length > 0 ? repeated : pickPath(method, random, (one) => one.kind === 'message' || isText(one));
  const fields = repeatTo(field(path.at(-1)?.number ?? UNKNOWN_FIELD), random.pick([WRITE_BYTES, MESSAGE_BYTES]));
  return nest(method.request, path.slice(0, -1), fields);
}

const smallMessage = (method: AnyMethod): Buffer => frame(method.isJson ? join('{}') : plausibleFields(method.request));

const grpcShapes: Readonly<Record<string, Shape>> = {
  'long field': (method, random) => ({
    body: frame(longField(method, random, random.pick([60_000, WRITE_BYTES, MESSAGE_BYTES]))),
    count: 40,
    width: 4,
  }),
  'oversized message': (method, random) => ({ body: frame(longField(method, random, 32 * MESSAGE_BYTES)), count: 4 }),
  'empty fields': (method, random) => ({ body: frame(emptyFields(method, random)), count: 8 }),
  'large number': (method, random) => {
    const path = pickPath(method, random, isNumber);
    const value = join(repeat(Buffer.of(0xff), 8), Buffer.from(random.pick([[0x7f], [0xff, 0x01]])));
    const number = join(varint((path.at(-1)?.number ?? UNKNOWN_FIELD) * 8), value);
    return { body: frame(nest(method.request, path.slice(0, -1), number)), count: 8 };
  },
  'deep groups': (_, random) => {
    const tags = [WireType.groupStart, WireType.groupEnd].map((type) => varint(UNKNOWN_FIELD * 8 + type));
    const depth = random.pick([900, 9000, 400_000]);
    return { body: frame(repeatTo(join(...tags.map((tag) => repeat(tag, depth))), MESSAGE_BYTES)), count: 8 };
  },
  'gzip bomb': () => ({ body: frame(gzipBomb(), true), headers: gzipHeaders, count: 32 }),
  'many compressed messages': (method, random) => ({
    body: frame(gzipSync(emptyFields(method, random)), true),
    headers: gzipHeaders,
    count: 400,
  }),
  'many calls': (method) => ({ body: smallMessage(method), count: 5000, width: 2000, connections: 4 }),
  'many messages': (method) => ({ body: repeat(smallMessage(method), 200_000) }),
  'parallel large calls': (method, random) => ({
    body: frame(longField(method, random, WRITE_BYTES)),
    count: 384,
    connections: 12,
  }),
  'unfinished calls': (method, random) => ({
    body: frame(longField(method, random, WRITE_BYTES)),
    isUnfinished: true,
    count: 384,
    connections: 12,
  }),
};

/** Returns a body in which a field that passes the test has this value. */
function jsonBody(method: AnyMethod, random: RandomChoices, test: (field: Field) => boolean, value: Buffer): Buffer {
  const path = pickPath(method, random, test);
  return nestJson(path.length > 0 ? path : [{ name: random.pick(jsonFields) }], value);
}

const jsonBytes = (random: RandomChoices): number => random.pick([MESSAGE_BYTES, JSON_BYTES, JSON_BYTES]);

function longString(method: AnyMethod, random: RandomChoices): Buffer {
  const text = repeatTo(random.pick(['QUFB', '\\u0041', '\\n', 'é']), jsonBytes(random));
  return jsonBody(method, random, isText, join('"', text, '"'));
}

const jsonShapes: Readonly<Record<string, Shape>> = {
  'long string': (method, random) => ({ body: longString(method, random), count: 4 }),
  'long number': (method, random) => {
    const [before, after] = random.pick([
      ['1', ''],
      ['"1', '"'],
      ['0.', '1'],
      ['1e', ''],
    ] as const);
    const digits = repeatTo(random.pick(['0', '9']), jsonBytes(random));
    return { body: jsonBody(method, random, isNumber, join(before, digits, after)) };
  },
  'empty elements': (method, random) => {
    const element = random.pick(['{}', '[]', '""', '0']);
    const elements = join(repeatTo(`${element},`, jsonBytes(random)), element);
    const path = pickPath(method, random, isRepeated);
    return { body: nestJson(path.length > 0 ? path : [{ name: 'unknown', label: 'repeated' }], elements) };
  },
  'many fields': (_, random) => {
    // A million strings would stall the ordinary client, which shares this process.
    const field = '"00000":0,';
    const fields = repeatTo(field, jsonBytes(random));
    for (let at = 0; at < fields.length; at += field.length)
      fields.write((at / field.length).toString(36).padStart(5, '0'), at + 1);
    return { body: join('{', fields.subarray(0, -1), '}') };
  },
  'deep value': (method, random) => {
    const [open, close] = random.pick([
      ['[', ']'],
      ['{"a":', '}'],
    ] as const);
    const depth = random.pick([900, 9000, 1_900_000]);
    return { body: jsonBody(method, random, () => true, join(repeat(open, depth), '0', repeat(close, depth))) };
  },
  'many values': (_, random) => ({ body: repeatTo(random.pick(['{}', '{}\n', ' ']), JSON_BYTES) }),
  'oversized body': () => ({ body: join('{"key":"', repeatTo('QUFB', 8 * JSON_BYTES), '"}'), count: 4 }),
  'gzip bomb': () => ({ body: gzipBomb(), headers: () => ({ 'content-encoding': 'gzip' }), count: 8 }),
  'parallel large bodies': (method, random) => ({ body: longString(method, random), count: 48, connections: 12 }),
  'unfinished bodies': (method, random) => ({
    body: longString(method, random),
    isUnfinished: true,
    count: 48,
    connections: 12,
  }),
};

const grpcKinds = Object.entries(grpcShapes).flatMap(([name, shape]) =>
  methods.map(
    (method): RequestKind => ({
      family: `grpc ${name}`,
      target: method.path,
      build: (random) => ({
        protocol: 'grpc',
        path: method.path,
        isStream: method.clientStreaming,
        ...shape(method, random),
      }),
    }),
  ),
);

const jsonKinds = Object.entries(jsonShapes).flatMap(([name, shape]) =>
  methods.flatMap((method) =>
    method.http.map(
      ({ path }): RequestKind => ({
        family: `json ${name}`,
        target: path,
        build: (random) => ({
          protocol: random.pick(['http1', 'http2', 'websocket'] as const),
          path: random.chance(10) ? path.replace('/v3/', '/v3beta/') : path,
          isStream: method.serverStreaming,
          ...shape(method, random),
        }),
      }),
    ),
  ),
);

/** The kinds that follow from the descriptors: every shape for every gRPC method and every route of the gateway. */
export const methodKinds: readonly RequestKind[] = [...grpcKinds, ...jsonKinds];
