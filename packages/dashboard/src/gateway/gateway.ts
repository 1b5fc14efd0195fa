import { GrpcStatus } from '@quorate/api';
import { GatewayError } from './errors.ts';
import { jsonLines } from './lines.ts';
import type { CallPath, Calls } from './messages.ts';

/** What the gateway needs from its surroundings. */
export interface GatewayDeps {
  readonly fetch: typeof fetch;
  /** The address of `/v3/` with its slash, relative to the page. */
  readonly baseUrl: string;
  /** The cluster wants a login. Resolves after one; rejects if the user declines. */
  readonly login: () => Promise<void>;
}

export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
  /**
   * The number of the endpoint that shall answer, if a proxy has several. A member ignores it, so the caller must look
   * at the `member_id` in the header of the response.
   */
  readonly endpoint?: number | undefined;
}

interface ErrorBody {
  readonly code?: number;
  readonly message?: string;
  readonly error?: string | { readonly code?: number; readonly grpc_code?: number; readonly message?: string };
}

/**
 * The gRPC codes of responses that are no JSON. They come from proxies, and for calls that the server does not know.
 */
const codes: Readonly<Record<number, number>> = { 404: 12, 502: 14, 503: 14, 504: 14 };

function errorOf(status: number, body: string): GatewayError {
  let parsed: ErrorBody;
  try {
    parsed = JSON.parse(body) as ErrorBody;
  } catch {
    const text = body.trim().replace(/^(.{200}).+/s, '$1…') || `HTTP status ${status}`;
    return new GatewayError(text, codes[status] ?? 2);
  }
  const { error } = parsed;
  const detail = typeof error === 'object' ? error : parsed;
  // etcd 3.4 names the code of a stream's error `grpc_code`.
  const code = (typeof error === 'object' ? error.grpc_code : undefined) ?? detail.code ?? GrpcStatus.Unknown;
  return new GatewayError(detail.message ?? (typeof error === 'string' ? error : `HTTP status ${status}`), code);
}

/** Calls the JSON gateway. The token of the session stays in this object. */
export class Gateway {
  private readonly deps: GatewayDeps;
  private token = '';
  private user = '';

  constructor(deps: GatewayDeps) {
    this.deps = deps;
  }

  /** The token of the session; empty without a login. */
  get currentToken(): string {
    return this.token;
  }

  /** The user of the token; empty if it is unknown. */
  get currentUser(): string {
    return this.user;
  }

  setToken(token: string, user = ''): void {
    this.user = user;
    this.token = token;
  }

  /** Waits for a new login, unless another call has got a new token since `usedToken` was sent. */
  async renewLogin(usedToken: string): Promise<void> {
    if (usedToken === this.token) await this.deps.login();
  }

  /** Makes a call. If the cluster wants a login, the call waits for it and is sent again. */
  async call<Path extends CallPath>(
    path: Path,
    request: Calls[Path][0],
    { signal, endpoint }: CallOptions = {},
  ): Promise<Calls[Path][1]> {
    const address = endpoint === undefined ? path : `${path}?endpoint=${endpoint}`;
    const response = await this.withLogin(address, request, signal);
    return (await response.json()) as Calls[Path][1];
  }

  /** Makes a call without a token, for the login itself. */
  async callWithoutLogin<Path extends CallPath>(path: Path, request: Calls[Path][0]): Promise<Calls[Path][1]> {
    return (await (await this.send(path, request, undefined, '')).json()) as Calls[Path][1];
  }

  /** Makes a call whose response is a stream. */
  async *stream<Result>(
    path: string,
    request: object,
    signal?: AbortSignal,
    onOpen: () => void = () => {},
  ): AsyncGenerator<Result, void, undefined> {
    const response = await this.withLogin(path, request, signal);
    onOpen();
    if (response.body === null) return;
    for await (const line of jsonLines(response.body)) {
      const { result, error } = line as { result?: Result; error?: object };
      if (error !== undefined) throw errorOf(response.status, JSON.stringify({ error }));
      if (result !== undefined) yield result;
    }
  }

  private async withLogin(path: string, request: object, signal: AbortSignal | undefined): Promise<Response> {
    for (;;) {
      const { token } = this;
      try {
        return await this.send(path, request, signal, token);
      } catch (error) {
        if (!(error instanceof GatewayError) || error.kind !== 'login') throw error;
        await this.renewLogin(token);
      }
    }
  }

  private async send(path: string, request: object, signal: AbortSignal | undefined, token: string): Promise<Response> {
    let response: Response;
    try {
      response = await this.deps.fetch(this.deps.baseUrl + path, {
        method: 'POST',
        headers: {
          'Content-Type': 'application/json',
          ...(token === '' ? {} : { Authorization: token }),
          // Without this, a watch stays open and silent when its member loses the leader.
          ...(path === 'watch' ? { 'Grpc-Metadata-Hasleader': 'true' } : {}),
        },
        body: JSON.stringify(request),
        cache: 'no-store',
        ...(signal === undefined ? {} : { signal }),
      });
    } catch (error) {
      if (signal?.aborted) throw error;
      throw new GatewayError('no answer', 14, 'unreachable');
    }
    if (response.ok) return response;
    throw errorOf(response.status, await response.text());
  }
}
