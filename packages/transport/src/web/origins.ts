import { parseUrl } from './parse-url.ts';

/**
 * Returns an origin as browsers send it: in lower case, and without a default port or a final slash. Returns undefined
 * for other texts. Any scheme is valid, because browser extensions and apps have their own schemes.
 */
export function canonicalOrigin(text: string): string | undefined {
  const url = parseUrl(text);
  if (url === undefined || url.host === '' || url.pathname.length > 1 || url.search + url.hash !== '') return undefined;
  return `${url.protocol}//${url.host.toLowerCase()}`;
}

/** Tells whether a text is a valid item of `--cors`. */
export const isCorsItem = (text: string): boolean => text === '*' || canonicalOrigin(text) !== undefined;

/** Returns the valid items of `--cors`, with each origin as browsers send it. */
export function corsOriginsOf(items: readonly string[]): string[] {
  return items.flatMap((item) => (item === '*' ? item : (canonicalOrigin(item) ?? [])));
}

/** Returns the CORS headers, which let the scripts of a listed origin read a response. */
export function corsHeaders(origin: string | undefined, listed: readonly string[]): [name: string, value: string][] {
  const allowed = listed.includes('*') ? '*' : listed.find((one) => one === origin);
  if (allowed === undefined) return [];
  return [
    ['Access-Control-Allow-Headers', 'accept, content-type, authorization'],
    ['Access-Control-Allow-Methods', 'POST, GET, OPTIONS, PUT, DELETE'],
    ['Access-Control-Allow-Origin', allowed],
  ];
}
