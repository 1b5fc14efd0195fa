import type { IncomingMessage } from 'node:http';

/** Converts a request of Node.js to the form in which the static files of a page take it. */
export function pageRequestOf({ url = '/', method = 'GET', headers }: IncomingMessage) {
  const get = (name: string) => [headers[name]].flat()[0];
  return { path: url.replace(/\?.*$/s, ''), method, headers: { get, entries: () => [] } };
}
