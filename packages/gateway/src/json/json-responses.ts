import { httpStatusOf, type MessageCodec, toJson } from '@quorate/api';
import { GrpcStatus } from '@quorate/transport';
import type { HeaderList, HttpResponse } from '../http-types.ts';

const jsonType = ['Content-Type', 'application/json'] as const;

/** A response with a message has these headers. */
export const messageHeaders: HeaderList = [jsonType, ['Grpc-Metadata-Content-Type', 'application/grpc']];

export function errorHeaders(code: number, message: string): HeaderList {
  return code === GrpcStatus.unauthenticated ? [jsonType, ['WWW-Authenticate', message]] : [jsonType];
}

/** etcd sends a longer response as one chunk. With a Content-Length, Perl's Net::Etcd gets only its first read. */
const unchunkedBytesMax = 2048;

/** Sends the JSON text of a message as the whole response. */
export function sendMessage(response: HttpResponse, text: string | Uint8Array): void {
  if (text.length <= unchunkedBytesMax || response.beginChunk === undefined) {
    response.send(200, messageHeaders, text);
    return;
  }
  response.begin(200, messageHeaders);
  response.write(text);
  response.end();
}

/** Sends a response that has only an error. */
export function sendStatus(response: HttpResponse, code: number, message: string): void {
  response.send(httpStatusOf(code), errorHeaders(code, message), JSON.stringify({ code, message }));
}

const escapesInLines: Readonly<Record<string, string>> = {
  '<': '\\u003c',
  '>': '\\u003e',
  '&': '\\u0026',
  '\u2028': '\\u2028',
  '\u2029': '\\u2029',
};

/** Escapes the same characters as Go's JSON encoder, so that the text is safe inside a script of a web page. */
function escapeLine(text: string): string {
  return text.replace(/[<>&\u2028\u2029]/g, (character) => escapesInLines[character] as string);
}

/** Returns one line of a stream. */
function lineOf(value: object): string {
  return `${escapeLine(JSON.stringify(value))}\n`;
}

export function resultLine(type: MessageCodec<object>, bytes: Uint8Array): string {
  return lineOf({ result: toJson(type, type.decode(bytes)) });
}

/** Makes the JSON of a long message the same line as {@link resultLine}. */
export const resultLineForm = { around: ['{"result":', '}\n'], escapeText: escapeLine } as const;

export function errorLine(code: number, message: string): string {
  return lineOf({ error: { code, message } });
}
