import type { ByteString } from '../gateway/bytes.ts';
import { Gateway } from '../gateway/gateway.ts';

interface RangeRequest {
  readonly key: string;
  readonly range_end: string;
  readonly limit: number;
}

interface FakeServer {
  revision: number;
  requests: number;
  logins: number;
  /** The simulated time. Each request adds `requestMs`. */
  nowMs: number;
  requestMs: number;
  /** All requests fail with this error. */
  error?: { readonly code: number; readonly message: string } | undefined;
}

/** Returns a gateway whose server answers range requests from sorted keys. */
export function gatewayWith(keys: readonly ByteString[]): { readonly gateway: Gateway; readonly server: FakeServer } {
  const server: FakeServer = { revision: 9, requests: 0, logins: 0, nowMs: 0, requestMs: 0 };
  const fetch = async (_url: unknown, init?: { body?: unknown }) => {
    server.requests++;
    server.nowMs += server.requestMs;
    if (server.error !== undefined) return Response.json(server.error, { status: 400 });
    const { key, range_end, limit } = JSON.parse(String(init?.body)) as RangeRequest;
    const [start, end] = [atob(key), atob(range_end)];
    const found = keys.filter((one) => one >= start && (end === '\0' || one < end));
    const kvs = found.slice(0, limit).map((one) => ({ key: btoa(one) }));
    return Response.json({ header: { revision: String(server.revision) }, kvs, count: String(found.length) });
  };
  const login = () => {
    server.logins++;
    return Promise.reject();
  };
  return { gateway: new Gateway({ fetch: fetch as typeof globalThis.fetch, baseUrl: '', login }), server };
}
