import { utf8FromBytes } from '@quorate/base';
import type { HandlerResponse } from '../peer-http.ts';

export type WholeResponse = HandlerResponse & { readonly kind: 'whole' };
export type Headers = Readonly<Record<string, string>>;

const noHeaders: Headers = {};

/** Returns an error in the form of Go's servers: the text and a line feed. */
export function plainError(status: number, text: string, headers: Headers = noHeaders): WholeResponse {
  const typed = { ...headers, 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' };
  return { kind: 'whole', status, headers: typed, body: `${text}\n` };
}

/** @param allow the allowed method; it is missing where etcd does not send it */
export function methodNotAllowed(allow?: string): WholeResponse {
  return plainError(405, 'Method Not Allowed', allow === undefined ? noHeaders : { Allow: allow });
}

export function notFound(): WholeResponse {
  return plainError(404, '404 page not found');
}

export const noMemberYet: WholeResponse = { ...plainError(503, 'this process is no member yet'), isLast: true };

export function jsonResponse(body: string, headers: Headers = noHeaders): WholeResponse {
  return { kind: 'whole', status: 200, headers: { ...headers, 'Content-Type': 'application/json' }, body };
}

/** Returns the response for an internal error, whose details the client does not get. */
export function internalError(headers: Headers = noHeaders): WholeResponse {
  return { ...jsonResponse('{"message":"Internal Server Error"}', headers), status: 500 };
}

/** Returns the text of a plain error. */
export function errorText(body: Uint8Array): string {
  return utf8FromBytes(body).replace(/\n$/, '');
}
