import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get as getHttp, type IncomingMessage } from 'node:http';
import { get as getHttps } from 'node:https';
import { sharedResolver, timeoutSignal } from '@quorate/base/node';
import type { TlsOptions } from '@quorate/client';
import { connectedIds, notWorkingIds } from '@quorate/doctor';
import { endpointAddress } from '@quorate/text-formats';
import { keyPairOptions, verifyServerOptions } from '@quorate/tls/node';

const pageCharactersMax = 16 * 1024 * 1024;

/** The flags give paths, and the system gives the bytes of its authorities. */
const contentOf = (pem: TlsOptions['ca']): Buffer | undefined =>
  typeof pem === 'string' ? readFileSync(pem) : pem && Buffer.from(pem as Uint8Array);

/** Tells whether the client connects to an endpoint with TLS. */
export const usesTls = (endpoint: string, tls: TlsOptions | undefined): boolean =>
  /^(?:https|unixs):/i.test(endpoint) || (tls !== undefined && !/^(?:http|unix):/i.test(endpoint));

/** Returns the settings of the flags as options of Node.js. */
export const connectionOptions = (tls: TlsOptions | undefined) => ({
  ca: contentOf(tls?.ca),
  ...keyPairOptions(contentOf(tls?.cert), contentOf(tls?.key)),
  servername: tls?.serverName,
  rejectUnauthorized: tls?.skipVerification !== true,
});

export interface HttpPage {
  readonly status: number;
  /** Is undefined if the page is too long. */
  readonly text: string | undefined;
}

/** Returns the text of `/metrics` of an endpoint. */
export async function readMetrics(endpoint: string, tls: TlsOptions | undefined, timeoutMs: number): Promise<string> {
  const { text } = await readPage(endpoint, '/metrics', tls, timeoutMs);
  if (text === undefined) throw new Error('the metrics are too long');
  return text;
}

export async function readPage(
  endpoint: string,
  path: string,
  tls: TlsOptions | undefined,
  timeoutMs: number,
): Promise<HttpPage> {
  const address = endpointAddress(endpoint);
  if (address === undefined || /^unixs?:/i.test(endpoint)) throw new Error(`${endpoint} is not a TCP address`);
  const isSecure = usesTls(endpoint, tls);
  const get = isSecure ? getHttps : getHttp;
  const secure = connectionOptions(tls);
  const options = {
    agent: false,
    lookup: sharedResolver.lookup,
    signal: timeoutSignal(timeoutMs),
    ...secure,
    ...verifyServerOptions(secure.ca),
  };
  // An error after the headers also ends the response, which reports it.
  const request = get(`${isSecure ? 'https' : 'http'}://${address}${path}`, options).on('error', () => {});
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const status = response.statusCode ?? 0;
  let text = '';
  for await (const chunk of response.setEncoding('utf8')) {
    text += chunk;
    if (text.length > pageCharactersMax) return { status, text: undefined };
  }
  return { status, text };
}

/**
 * Returns the ids of a member and of the peers that it is connected to, and the ids of the voters among them that do
 * not work. Returns undefined if its metrics cannot be read.
 */
export async function connectedMembers(
  endpoint: string,
  tls: TlsOptions | undefined,
  timeoutMs: number,
): Promise<{ connected: ReadonlySet<bigint>; notWorking: ReadonlySet<bigint> } | undefined> {
  const text = await readMetrics(endpoint, tls, timeoutMs).catch(() => '');
  const ids = connectedIds(text);
  return ids.length === 0 ? undefined : { connected: new Set(ids), notWorking: new Set(notWorkingIds(text)) };
}
