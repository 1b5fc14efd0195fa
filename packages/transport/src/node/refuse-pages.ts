import type { IncomingMessage, ServerResponse } from 'node:http';
import { corsHeaders } from '../web/origins.ts';
import { type PageRules, pageRefusal } from '../web/page-refusal.ts';

type Listener = (message: IncomingMessage, response: ServerResponse) => void;

/** Returns a request listener that refuses foreign web pages, and passes all other requests to `listener`. */
export function refusingPages(rules: PageRules, listener: Listener): Listener {
  return (message, response) => {
    const headers = { get: (name: string) => message.headers[name]?.toString() };
    const refusal = pageRefusal(
      { method: message.method ?? 'GET', headers, secure: 'encrypted' in message.socket },
      rules,
    );
    if (refusal === undefined) {
      for (const [name, value] of corsHeaders(message.headers.origin, rules.origins ?? []))
        response.setHeader(name, value);
      listener(message, response);
    } else {
      response.writeHead(403, { 'Content-Type': 'text/plain; charset=utf-8', 'X-Content-Type-Options': 'nosniff' });
      response.end(`${refusal}\n`);
    }
  };
}
