import { AsyncLocalStorage } from 'node:async_hooks';
import dns from 'node:dns';
import { readFileSync } from 'node:fs';
import type { LookupFunction } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { silentLogger } from '@quorate/base';
import { emitWarning, NodeClock, NodeRandom } from '@quorate/base/node';
import { endpointAddress, endpointProblem } from '@quorate/text-formats';
import { keyPairOptions, verifyServerOptions } from '@quorate/tls/node';
import { createGrpcClient } from '@quorate/transport/node';
import { checkOptions } from '../check-options.ts';
import { Client, type ClientOptions } from '../client.ts';
import type { ClientDeps } from '../connection/channel.ts';
import { knownOptions } from '../known-options.ts';

/** A batch of events fits into one HTTP/2 frame of this size, so the client needs no new memory to join its parts. */
const frameBytesMax = 128 * 1024;

/** A certificate or key: its text in PEM, or the path of a file. */
export type Pem = string | Uint8Array;

/** Settings for endpoints with `https`. */
export interface TlsOptions {
  /**
   * The certificate authorities (CAs) that may sign the servers' certificates. An intermediate CA is enough. The
   * default is the CAs of Node.js.
   */
  readonly ca?: Pem | readonly Pem[] | undefined;
  /** The certificate of the client. */
  readonly cert?: Pem | undefined;
  readonly key?: Pem | undefined;
  /** The name that the servers' certificates must have, if that name is not the host of the endpoint. */
  readonly serverName?: string | undefined;
  /**
   * Accepts any certificate of the servers. TLS then does not protect against an attacker who pretends to be a server.
   */
  readonly skipVerification?: boolean | undefined;
}

/** The options of {@link connect}. */
export interface ConnectOptions extends ClientOptions {
  /** Endpoints that begin with `https` use TLS. If this option is set, endpoints without a scheme also use TLS. */
  readonly tls?: TlsOptions | undefined;
  /** The time after which an attempt to connect to an endpoint fails. The default is 5 seconds. */
  readonly connectTimeoutMs?: number | undefined;
  /** A call fails if its response is longer than this. The default is 2 GiB. */
  readonly responseBytesMax?: number | undefined;
  /** Finds all addresses of a host name. The default is `dns.lookup`. */
  readonly lookup?:
    | ((
        host: string,
        options: { all: true },
        callback: (error: Error | null, found: string | { address: string; family: number }[]) => void,
      ) => void)
    | undefined;
}

/**
 * Creates a client. The client connects when it makes its first call.
 *
 * ```ts
 * await using client = connect('http://127.0.0.1:2379');
 * await client.put('greeting', 'hello');
 * console.log((await client.get('greeting'))?.value);
 * ```
 *
 * @param endpoints the client URL of each member to use, as an array or as one comma-separated string
 * @throws TypeError for an endpoint that is not a URL or `host:port`
 */
export function connect(endpoints: string | readonly string[], options: ConnectOptions = {}): Client {
  const given = typeof endpoints === 'string' ? endpoints.split(',') : endpoints;
  if (!Array.isArray(given) || given.some((one) => typeof one !== 'string'))
    throw new TypeError('the endpoints must be a string or an array of strings');
  const list = given.filter((one) => one.trim() !== '');
  if (list.length === 0) throw new TypeError('the client needs at least one endpoint');
  for (const endpoint of list) {
    if (endpointAddress(endpoint) === undefined) throw new TypeError(endpointProblem(endpoint));
  }
  checkOptions('connect', options, knownOptions.connect);
  checkOptions('tls', options.tls, knownOptions.tls);
  const { credentials, timeoutMs, findMembersMs, keepaliveMs, onWarning = emitWarning } = options;
  return new Client(nodeDeps(options), list, { credentials, timeoutMs, findMembersMs, keepaliveMs, onWarning });
}

function nodeDeps({ tls, connectTimeoutMs = 5_000, responseBytesMax, lookup }: ConnectOptions): ClientDeps {
  const clock = new NodeClock();
  const random = new NodeRandom();
  const attempts = new Map<string, number>();
  // Invalid settings fail at once. Without settings, only an endpoint with `https` loads the code for TLS.
  let secure = tls === undefined ? {} : tlsOptions(tls);
  const readAgain = () => {
    try {
      secure = tlsOptions(tls);
    } catch {
      // While someone replaces the files, the last ones stay in use.
    }
    return secure;
  };
  return {
    clock,
    random,
    context: new AsyncLocalStorage(),
    openChannel(endpoint, observer) {
      const [, scheme = tls === undefined ? '' : 'https'] = /^\W*(https?|unixs?):/i.exec(endpoint) ?? [];
      const isSecure = scheme.toLowerCase().endsWith('s');
      const attempt = attempts.get(endpoint) ?? 0;
      attempts.set(endpoint, attempt + 1);
      return createGrpcClient(
        { clock, random, logger: silentLogger, observer },
        {
          address: endpointAddress(endpoint) ?? endpoint,
          // The client itself decides when to connect again.
          backoffMinMs: 1,
          backoffMaxMs: 1,
          connectTimeoutMs,
          userAgent: 'quorate-client/0.1.0',
          limits: { frameBytesMax, ...(responseBytesMax === undefined ? {} : { messageBytesMax: responseBytesMax }) },
          ...(attempt === 0 && lookup === undefined ? {} : { lookup: rotatedLookup(attempt, lookup) }),
          ...(isSecure ? { tls: readAgain() } : {}),
        },
      );
    },
  };
}

/**
 * Each attempt begins with another address of the name, because the member at the first one may accept connections and
 * not work.
 */
function rotatedLookup(attempt: number, lookup: ConnectOptions['lookup'] = dns.lookup): LookupFunction {
  return (host, options, callback) =>
    lookup(host, { ...options, all: true }, (error, found) => {
      if (error || typeof found === 'string') return callback(error, []);
      const at = attempt % found.length;
      if (options.all) callback(null, [...found.slice(at), ...found.slice(0, at)]);
      else callback(null, found[at]?.address ?? '', found[at]?.family);
    });
}

function tlsOptions({ ca, cert, key, serverName, skipVerification }: TlsOptions = {}): ConnectionOptions {
  return {
    ...verifyServerOptions(ca === undefined ? undefined : [ca].flat().map(readPem)),
    ...keyPairOptions(cert === undefined ? undefined : readPem(cert), key === undefined ? undefined : readPem(key)),
    ...(serverName === undefined ? {} : { servername: serverName }),
    rejectUnauthorized: skipVerification !== true,
  };
}

function readPem(pem: Pem): Buffer {
  const text = Buffer.from(pem);
  return text.includes('-----BEGIN') ? text : readFileSync(text.toString());
}
