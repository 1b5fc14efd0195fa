import { type Signal, signal } from '@preact/signals';
import { certificateHeader, certificateUserHeader, GrpcStatus } from '@quorate/api';
import { attempt } from '@quorate/base';
import { GatewayError, isAbort, isFailure, lacksQuorum, noResponse } from './errors.ts';
import { linesOf } from './lines.ts';
import type { CallPath, Calls } from './messages.ts';
import type { WatchSockets } from './watch-sockets.ts';

/** What the gateway needs from its surroundings. */
export interface GatewayDeps {
  readonly fetch: typeof fetch;
  /** Without them, watches use `fetch`. */
  readonly sockets?: WatchSockets | undefined;
  /** The address of `/v3/` with its slash, relative to the page. */
  readonly baseUrl: string;
  /** The cluster wants a login. Resolves after one; rejects if the user declines. */
  readonly login: () => Promise<void>;
  /** Lets `quorate dashboard` make the calls as the user of its certificate. */
  readonly linkSecret?: string | undefined;
  /** It ends all calls and streams, and fails all later ones. */
  readonly signal?: AbortSignal;
}

export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
  /**
   * The index in `Gateway.endpoints` of the endpoint that shall answer.
   */
  readonly endpoint?: number | undefined;
  /** The user has not asked for the call, so it fails if the cluster wants a login. */
  readonly isBackground?: boolean;
}

/** The part of the gateway that reading keys needs. */
export type GatewayCalls = Pick<Gateway, 'call' | 'user'>;

interface SendOptions extends CallOptions {
  /** The member rejects the call at once if it has no leader, and ends a stream when it loses the leader. */
  readonly requiresLeader?: boolean;
}

/**
 * Tells what the server can do:
 * - `full`: everything
 * - `local`: it has no quorum, and serves only its own data, which may be stale
 * - `none`: it does not respond
 */
export type Service = 'full' | 'local' | 'none';

/** A member serves these calls without a quorum. */
const localPaths: readonly CallPath[] = ['maintenance/defragment', 'quorate/sizes'];

interface ErrorBody {
  readonly code?: number;
  readonly message?: string;
  readonly needsLink?: boolean;
  readonly outage?: GatewayError['outage'];
  readonly error?: string | { readonly code?: number; readonly grpc_code?: number; readonly message?: string };
}

/** These responses are no JSON. They come from proxies, and for calls that the server does not know. */
const plainCodes: Readonly<Record<number, number>> = {
  401: GrpcStatus.FailedPrecondition,
  403: GrpcStatus.FailedPrecondition,
  404: GrpcStatus.Unimplemented,
  413: GrpcStatus.ResourceExhausted,
  503: GrpcStatus.Unavailable,
};
/** With these statuses, a proxy reports that the server has not responded. */
const silentStatuses: readonly number[] = [502, 504];

function errorOf(status: number, body: string): GatewayError {
  let parsed: ErrorBody;
  try {
    parsed = JSON.parse(body) as ErrorBody;
  } catch {
    if (silentStatuses.includes(status)) return noResponse();
    const text = body.trim().replace(/^(.{200}).+/s, '$1…') || `HTTP status ${status}`;
    return Object.assign(new GatewayError(text, plainCodes[status] ?? GrpcStatus.Unknown), { httpStatus: status });
  }
  const { error } = parsed;
  const detail = typeof error === 'object' ? error : parsed;
  // etcd 3.4 names the code of a stream's error `grpc_code`.
  const code = (typeof error === 'object' ? error.grpc_code : undefined) ?? detail.code ?? GrpcStatus.Unknown;
  const message = detail.message ?? (typeof error === 'string' ? error : `HTTP status ${status}`);
  if (parsed.needsLink === true) return new GatewayError(message, code, 'link');
  if (parsed.outage !== undefined) return Object.assign(noResponse(), { outage: parsed.outage });
  // `quorate dashboard` gives all its own errors the code Unavailable.
  const ownCode = status === 413 ? GrpcStatus.ResourceExhausted : code;
  return Object.assign(new GatewayError(message, ownCode), { httpStatus: status });
}

/** Converts the error of a connection. */
function asFailure(error: unknown): never {
  throw isAbort(error) ? error : noResponse();
}

const jsonOf = <Result>(response: Response): Promise<Result> => response.json().catch(asFailure);

/** Calls the JSON gateway. The token of the session stays in this object. */
export class Gateway {
  /** A read that fails for lack of a quorum sets it to `local`. The monitor makes all other changes. */
  readonly service: Signal<Service> = signal('full');
  /** The addresses to which `quorate dashboard` forwards, known after its first response. A member has none. */
  endpoints: readonly string[] = [];
  /** Calls without an endpoint go to this one. By default `quorate dashboard` chooses any endpoint that responds. */
  preferredEndpoint: number | undefined;
  private readonly deps: GatewayDeps;
  /** The token of the session; empty without a login. */
  token = '';
  /** The user of the token; empty if it is unknown. */
  tokenUser = '';
  /** The user of the calls without a token, known after the first response; empty if there is none. */
  readonly certificateUser: Signal<string> = signal('');
  /** It is true if `quorate dashboard` demands the secret of its link, and the page does not know that secret. */
  readonly needsLink: Signal<boolean> = signal(false);

  /** It is aborted when the session of this gateway ends. */
  readonly signal: AbortSignal;

  constructor(deps: GatewayDeps) {
    this.deps = deps;
    this.signal = deps.signal ?? new AbortController().signal;
  }

  /** The user of the calls; empty if it is unknown. */
  get user(): string {
    return this.token === '' ? this.certificateUser.peek() : this.tokenUser;
  }

  /** Waits for a new login, unless another call has got a new token since `usedToken` was sent. */
  async renewLogin(usedToken: string): Promise<void> {
    if (usedToken === this.token) await this.deps.login();
  }

  /**
   * Makes a call. If the cluster wants a login, the call waits for it and is sent again. Without a quorum, a read
   * returns the local data of the member.
   */
  async call<Path extends CallPath>(
    path: Path,
    request: Calls[Path][0],
    options: CallOptions = {},
  ): Promise<Calls[Path][1]> {
    const send = async (sent: object, requiresLeader = false): Promise<Calls[Path][1]> =>
      jsonOf(await this.withLogin(path, sent, { ...options, requiresLeader }));
    if (path === 'kv/range')
      return this.read(
        () => send(request, true),
        () => send({ ...request, serializable: true }),
      );
    if (this.service.peek() === 'local' && !localPaths.includes(path))
      throw new GatewayError('no leader', GrpcStatus.Unavailable, 'noLeader');
    return send(request);
  }

  /** Reads linearizably, unless the quorum is lost before or during the read. */
  private async read<Result>(linearizably: () => Promise<Result>, locally: () => Promise<Result>): Promise<Result> {
    if (this.service.peek() === 'local') return locally();
    let unsubscribe = () => {};
    // A read that has begun just before the loss would wait for its timeout.
    const loss = new Promise<undefined>((resolve) => {
      unsubscribe = this.service.subscribe((service) => service === 'local' && resolve(undefined));
    });
    try {
      const result = await Promise.race([linearizably(), loss]);
      if (result !== undefined) return result;
    } catch (error) {
      if (!lacksQuorum(error)) throw error;
      this.service.value = 'local';
    } finally {
      unsubscribe();
    }
    return locally();
  }

  /** Makes a call exactly as it is given. It never asks for a login. */
  async callOnce<Path extends CallPath>(
    path: Path,
    request: Calls[Path][0],
    token: string,
    options: SendOptions = {},
  ): Promise<Calls[Path][1]> {
    return jsonOf(await this.send(path, request, token, options));
  }

  /** Returns the text of `/metrics`. */
  async metrics({ endpoint, signal }: CallOptions): Promise<string> {
    return (await this.fetch('../metrics', { endpoint, signal }, { headers: this.certificateHeaders }))
      .text()
      .catch(asFailure);
  }

  /** Makes a call whose response is a stream. A watch uses a WebSocket if it can. */
  async *stream<Result>(path: string, request: object, options: SendOptions): AsyncGenerator<Result, void, undefined> {
    const { linkSecret } = this.deps;
    // A member does not accept the certificate of the browser for a WebSocket.
    const usesBrowserCertificate = linkSecret === undefined && this.certificateUser.peek() !== '';
    const sockets = path === 'watch' && !usesBrowserCertificate ? this.deps.sockets : undefined;
    let lines = await sockets?.open({
      address: this.addressOf(path, options.endpoint ?? this.preferredEndpoint),
      headers: this.headersOf(this.token, options),
      body: JSON.stringify(request),
      signal: this.signalOf(options),
    });
    if (lines === undefined) {
      // A browser does not tell why a WebSocket has failed. This request gets the reason, or passes where it cannot.
      const { body } = await this.withLogin(path, request, options);
      sockets?.suspend();
      if (body === null) return;
      lines = linesOf(body);
    }
    for await (const line of lines) {
      const result = attempt(() => (JSON.parse(line) as { readonly result?: Result }).result);
      if (result === undefined) throw errorOf(502, line);
      yield result;
    }
  }

  private async withLogin(path: string, request: object, options: SendOptions): Promise<Response> {
    for (;;) {
      const { token } = this;
      try {
        return await this.send(path, request, token, {
          ...options,
          endpoint: options.endpoint ?? this.preferredEndpoint,
        });
      } catch (error) {
        if (!isFailure(error, 'login') || options.isBackground) throw error;
        await this.renewLogin(token);
      }
    }
  }

  private get certificateHeaders(): Record<string, string> {
    return { [certificateHeader]: this.deps.linkSecret ?? 'use' };
  }

  private headersOf(token: string, { requiresLeader }: SendOptions): Record<string, string> {
    return {
      ...this.certificateHeaders,
      ...(token === '' ? {} : { Authorization: token }),
      ...(requiresLeader ? { 'Grpc-Metadata-Hasleader': 'true' } : {}),
    };
  }

  private addressOf(path: string, endpoint: number | undefined): string {
    return `${this.deps.baseUrl}${path}${endpoint === undefined ? '' : `?endpoint=${endpoint}`}`;
  }

  private signalOf({ signal }: CallOptions): AbortSignal {
    return signal === undefined ? this.signal : AbortSignal.any([this.signal, signal]);
  }

  private send(path: string, request: object, token: string, options: SendOptions): Promise<Response> {
    const headers = { 'Content-Type': 'application/json', ...this.headersOf(token, options) };
    return this.fetch(path, options, { method: 'POST', headers, body: JSON.stringify(request) });
  }

  private async fetch(path: string, options: CallOptions, init: RequestInit): Promise<Response> {
    const response = await this.deps
      .fetch(this.addressOf(path, options.endpoint), { ...init, cache: 'no-store', signal: this.signalOf(options) })
      .catch(asFailure);
    this.endpoints = response.headers.get('Quorate-Endpoints')?.split(',') ?? this.endpoints;
    const user = response.headers.get(certificateUserHeader);
    if (user !== null) this.certificateUser.value = decodeURIComponent(user);
    if (response.ok) return response;
    const error = errorOf(response.status, await response.text().catch(asFailure));
    if (error.kind === 'link') this.needsLink.value = true;
    throw error;
  }
}
