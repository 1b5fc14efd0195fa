/// <reference lib="esnext.disposable" preserve="true" />

import { type Method, services } from '@quorate/api';
import { PeriodicTask } from '@quorate/base';
import { Cancellation } from '@quorate/transport';
import { AuthCalls } from './administration/auth.ts';
import { ClusterCalls } from './administration/cluster.ts';
import { MaintenanceCalls } from './administration/maintenance.ts';
import { requireFunction, requireMethod, requireRevision, requireText, urlsOf } from './arguments.ts';
import { checkOptions } from './check-options.ts';
import { Balancer, type BalancerOptions } from './connection/balancer.ts';
import { Beginnings } from './connection/beginnings.ts';
import type { CallOptions, CallPolicy } from './connection/call-types.ts';
import { Caller, callPolicies } from './connection/caller.ts';
import type { ClientDeps } from './connection/channel.ts';
import { FunctionScopes } from './connection/function-scopes.ts';
import { PendingCalls } from './connection/pending-calls.ts';
import { type ResponseStreamOptions, responseStream } from './connection/response-stream.ts';
import { TokenMonitor } from './connection/token-monitor.ts';
import { type FetchToken, TokenSource } from './connection/token-source.ts';
import { ClosedError, UnavailableError } from './errors.ts';
import { interruptible } from './interruptible.ts';
import { KeySpace } from './key-space.ts';
import { text } from './keys/codecs.ts';
import { rootNamespace } from './keys/namespace.ts';
import { UpdateTurns } from './keys/update-turns.ts';
import { knownOptions } from './known-options.ts';
import type { Lease } from './leases/lease.ts';
import { Leases } from './leases/leases.ts';
import { SharedQueues } from './queues/shared-queue.ts';
import { type ReadyOptions, waitUntilReady } from './wait-until-ready.ts';
import { Warnings } from './warnings.ts';
import { WatchMultiplexer } from './watch/watch-multiplexer.ts';
import { requireWellFormedFields } from './well-formed.ts';
import { withJson } from './with-json.ts';

/** A user name with its password, or a token that the program gets elsewhere. */
export type Credentials =
  { readonly user: string; readonly password: string } | { readonly token: string | (() => string | Promise<string>) };

/** Configures a client. */
export interface ClientOptions {
  /** The client uses the credentials to get a token. It gets a new token when a server rejects the old token. */
  readonly credentials?: Credentials | undefined;
  /** The timeout of calls that do not set their own timeout. The default is 10 seconds. */
  readonly timeoutMs?: number | undefined;
  /**
   * Reads the addresses of all members from the cluster at this interval. By default the client uses only the given
   * endpoints.
   */
  readonly findMembersMs?: number | undefined;
  /**
   * While watches or leases are open, the client checks a connection that has been idle for this time. The default is 5
   * seconds.
   */
  readonly keepaliveMs?: number | undefined;
  /**
   * Receives warnings about watches without a connection, failed mirrors and errors of subscribers.
   * With `connect`, the default is `process.emitWarning`.
   */
  readonly onWarning?: ((message: string) => void) | undefined;
}

const closeMs = 1_000;
const tokenFunctionMs = 60_000;
const balancerOptions: BalancerOptions = {
  nextEndpointMs: 250,
  retryMsMin: 50,
  retryMsMax: 1_000,
  avoidMs: 1_000,
  silentWritesMs: 2_000,
  silentMs: 300,
  probeMs: 350,
  keepaliveMs: 5_000,
};

/**
 * A client of an etcd or Quorate cluster. Its methods read and write all keys, with text as values; see
 * {@link KeySpace}.
 */
export class Client extends KeySpace implements AsyncDisposable {
  readonly cluster: ClusterCalls;
  readonly maintenance: MaintenanceCalls;
  readonly auth: AuthCalls;
  private readonly balancer: Balancer;
  private readonly memberSearch: PeriodicTask | undefined;
  /** It closes after the leases are revoked, which may need a token. */
  private readonly disconnecting: Cancellation;
  private closed: Promise<void> | undefined;

  constructor(deps: ClientDeps, endpoints: readonly string[], options: ClientOptions = {}) {
    const { clock, random } = deps;
    const { timeoutMs, keepaliveMs = balancerOptions.keepaliveMs } = options;
    const credentials = options.credentials ?? undefined;
    const settings = { ...balancerOptions, keepaliveMs };
    const balancer = new Balancer(deps, endpoints, settings);
    const warnings = new Warnings(options.onWarning);
    const beginnings = new Beginnings();
    const disconnecting = new Cancellation();
    const [calls, scopes] = [new PendingCalls(clock), new FunctionScopes(deps.context)];
    const defaultTimeoutMs = timeoutMs ?? 10_000;
    const common = { clock, random, warnings, beginnings, calls, scopes, defaultTimeoutMs };
    const withoutUser = new Caller({ ...common, balancer, tokens: new TokenSource(undefined) });
    const monitor = new TokenMonitor(clock);
    disconnecting.onCancel(() => monitor.close());
    const tokens = new TokenSource(
      credentials === undefined ? undefined : fetcherOf(credentials, withoutUser, disconnecting),
      monitor,
    );
    const caller = new Caller({ ...common, balancer, tokens });
    const leases = new Leases(clock, random, caller);
    const watches = new WatchMultiplexer(clock, caller);
    const [updates, closing] = [new UpdateTurns(clock, common.defaultTimeoutMs), new Cancellation()];
    const queues = new SharedQueues();
    super({ clock, caller, leases, watches, beginnings, warnings, updates, queues, closing }, rootNamespace, text);
    this.balancer = balancer;
    this.disconnecting = disconnecting;
    this.cluster = new ClusterCalls(caller);
    this.auth = new AuthCalls(caller);
    const atEndpoint = async <Result>(endpoint: string, run: (one: Caller) => Promise<Result>): Promise<Result> => {
      const single = new Balancer(deps, [endpoint], settings);
      const forget = disconnecting.onCancel(() => single.close());
      try {
        return await run(new Caller({ ...common, balancer: single, tokens }));
      } finally {
        forget();
        single.close();
      }
    };
    this.maintenance = new MaintenanceCalls(caller, atEndpoint, () => balancer.urls);
    if (options.findMembersMs === undefined) return;
    this.memberSearch = new PeriodicTask(clock, options.findMembersMs, () => this.findMembers().catch(() => {}));
    this.memberSearch.start();
  }

  /**
   * Resolves when the cluster serves this client. Use it if the program may start before its cluster.
   * @throws UnavailableError after `waitMs`
   */
  async waitUntilReady(options: ReadyOptions = {}): Promise<void> {
    checkOptions('waitUntilReady', options, knownOptions.ready);
    await waitUntilReady(this.parts, (call) => this.count('health', call), options);
  }

  /** The addresses that the client uses. */
  get endpoints(): readonly string[] {
    return this.balancer.urls;
  }

  /** Replaces the endpoints. Calls and watches move to the new endpoints. */
  setEndpoints(endpoints: readonly string[]): void {
    this.balancer.setEndpoints(urlsOf('the endpoints', endpoints));
  }

  /**
   * Disconnects from the current member, and prefers other endpoints for some time. Calls and watches move to another
   * endpoint, as they do after a failure.
   */
  avoidEndpoint(reason: string): void {
    const { current } = this.balancer;
    if (current !== undefined) this.balancer.avoid(current, reason);
  }

  /**
   * Replaces the endpoints by the client URLs of all members. The client must be able to reach these URLs. That may be
   * impossible if the client connects through a proxy.
   */
  async findMembers(options?: CallOptions): Promise<void> {
    const members = await this.cluster.members(options);
    this.setEndpoints(members.filter(({ isLearner }) => !isLearner).flatMap(({ clientUrls }) => clientUrls));
  }

  /** Grants a lease. The client renews the lease until the lease is revoked or lost. */
  grantLease(ttlSeconds: number, options?: CallOptions): Promise<Lease> {
    return this.parts.leases.grant(ttlSeconds, options);
  }

  /** Reads and revokes leases, including the leases of other clients. */
  get leases(): Pick<Leases, 'timeToLive' | 'revoke' | 'list' | 'grantOnce'> {
    return this.parts.leases;
  }

  /**
   * Removes the history before a revision. Reads and watches of older revisions then fail with a CompactedError.
   * @param options with `physical`, the call waits until the member has removed the history from the database
   */
  async compact(revision: number, options: CallOptions & { readonly physical?: boolean } = {}): Promise<void> {
    checkOptions('compact', options, knownOptions.compact);
    requireRevision('compact', revision);
    const { Compact } = services.KV.methods;
    const request = Compact.request.create({ revision, physical: options.physical });
    await this.parts.caller.call(Compact, request, callPolicies.write, options);
  }

  /** Calls any unary method of the API with protobuf messages. `@quorate/api` describes the methods and messages. */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions & { readonly policy?: CallPolicy } = {},
  ): Promise<Response> {
    requireMethod(method);
    checkOptions('call', options, knownOptions.rawCall);
    requireWellFormedFields(request);
    return withJson(await this.parts.caller.call(method, request, options.policy ?? callPolicies.write, options));
  }

  /** Makes a call whose response is a stream. A lost connection ends the stream with an error. */
  stream<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options?: ResponseStreamOptions,
  ): AsyncGenerator<Response, void, undefined> {
    requireMethod(method);
    checkOptions('stream', options, knownOptions.stream);
    return interruptible((ending) => responseStream(this.parts.caller, method, request, ending, options));
  }

  /**
   * Ends the watches, waits up to a second for the requests in progress, revokes the leases that the client renews, and
   * closes the connection.
   */
  close(): Promise<void> {
    this.closed ??= this.closeParts();
    return this.closed;
  }

  private async closeParts(): Promise<void> {
    this.memberSearch?.stop();
    this.parts.watches.close();
    this.parts.closing.cancel();
    const { leases, caller } = this.parts;
    const { calls } = caller.parts;
    // The task of a lock or a leader may still make calls while it stops.
    await leases.close(closeMs, leases.hasTasks ? undefined : calls.close(closeMs));
    await calls.close(closeMs);
    this.balancer.close();
    this.disconnecting.cancel();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function fetcherOf(credentials: Credentials, caller: Caller, closing: Cancellation): FetchToken {
  checkOptions('credentials', credentials, knownOptions.credentials);
  if ('token' in credentials) {
    const { token } = credentials;
    if (typeof token !== 'string') requireFunction('a token that is no string', token);
    return async () => (typeof token === 'string' ? token : await callTokenFunction(token, caller, closing));
  }
  requireText('the user', credentials.user);
  requireText('the password', credentials.password);
  const { Authenticate } = services.Auth.methods;
  const request = { name: credentials.user, password: credentials.password };
  requireWellFormedFields(request);
  return async () => {
    try {
      return (await caller.call(Authenticate, request, callPolicies.read)).token;
    } catch (error) {
      // A cluster without authentication accepts calls without a token.
      if ((error as { symbol?: string }).symbol === 'ErrGRPCAuthNotEnabled') return '';
      throw error;
    }
  };
}

/** A function that never returns must neither block all later calls nor delay the end of the program. */
function callTokenFunction(
  token: () => string | Promise<string>,
  { parts }: Caller,
  closing: Cancellation,
): Promise<string> {
  const stops: (() => void)[] = [];
  return new Promise<string>((resolve, reject) => {
    const timeoutMs = Math.max(parts.defaultTimeoutMs, tokenFunctionMs);
    const timer = parts.clock.setTimer(timeoutMs, () =>
      reject(new UnavailableError('the token function does not return')),
    );
    stops.push(
      () => timer.cancel(),
      closing.onCancel(() => reject(new ClosedError())),
    );
    Promise.resolve(token()).then(resolve, reject);
  }).finally(() => {
    for (const stop of stops) stop();
  });
}
