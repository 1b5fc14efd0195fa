import { DecodeError, instanceStatus, type Method, services } from '@quorate/api';
import { advice, type Clock } from '@quorate/base';
import { type CallPolicy, type Client, type Credentials, callPolicies, UnknownOutcomeError } from '@quorate/client';
import { type Failure, isFailure, type Reading, readingOf } from '@quorate/doctor';
import { formatDuration } from '@quorate/text-formats';
import { type CallFailure, describeFailure } from '../../call-failure.ts';
import { type HttpPage, readMetrics, readPage, usesTls } from '../../metrics.ts';
import type { Session } from '../../session.ts';

const { Authenticate } = services.Auth.methods;
const { Range } = services.KV.methods;

/** An error of a member is an observation, so the client does not wait for a better response. */
const policy: CallPolicy = { ...callPolicies.localRead, isRepeatable: false, acceptsErrors: true };

/** A member checks the permission for a read only after a majority has confirmed the leader. */
const rejectionsAfterRead = [
  'ErrGRPCPermissionDenied',
  'ErrGRPCUserEmpty',
  'ErrGRPCInvalidAuthToken',
  'ErrGRPCAuthOldRevision',
];

export interface CallProblem extends Failure {
  /** The name of etcd's error, if the member has sent one. */
  readonly symbol?: string | undefined;
}

/** The dependencies of the readers that repeat calls until a time is over. */
export interface ReaderDeps {
  readonly clock: Clock;
  readonly prober: Pick<Prober, 'call' | 'read' | 'readPage' | 'timeoutMs'>;
}

/** Makes calls to single members. Each call ends within the timeout, and returns its error. */
export class Prober {
  readonly timeoutMs: number;
  private readonly session: Session;
  private readonly clients = new Map<string, Client>();
  private credentials: Credentials | undefined;
  private loginProblem: string | undefined;

  constructor(session: Session) {
    this.session = session;
    this.timeoutMs = Math.max(1, Math.ceil(session.timeoutMs));
  }

  /**
   * Gets one token for all members. That needs a leader; without one, the calls have no token.
   * @throws ExitError for a wrong password
   */
  async logIn(): Promise<void> {
    const { session, timeoutMs } = this;
    const { credentials } = session.settings.options;
    if (credentials === undefined || 'token' in credentials) {
      this.credentials = credentials;
      return;
    }
    const request = { name: credentials.user, password: credentials.password };
    const attempts = session.endpoints.map((endpoint) =>
      session
        .connect([endpoint], { credentials: undefined })
        .call(Authenticate, request, { timeoutMs, policy: { ...policy, needsLeader: true } }),
    );
    try {
      // An endpoint without authentication may belong to another cluster, so only a token ends the wait.
      this.credentials = { token: (await Promise.any(attempts)).token };
      this.clients.clear();
    } catch (error) {
      const { errors } = error as AggregateError;
      const rejection = errors.find((one) => describeFailure(one).isLogin);
      if (rejection !== undefined) throw session.failure(rejection);
      const problems = errors.map((one) => this.problemOf(one));
      if (problems.some(({ symbol }) => symbol === 'ErrGRPCAuthNotEnabled')) return;
      this.loginProblem = (problems.find(({ symbol }) => symbol !== undefined) ?? problems[0])?.problem;
    }
  }

  async call<Request, Response extends object>(
    endpoint: string,
    method: Method<Request, Response>,
    request: Request,
    timeoutMs = this.timeoutMs,
  ): Promise<Response | CallProblem> {
    const result = await this.callOnce(this.clientOf(endpoint), method, request, timeoutMs);
    // etcd rejects the token of another member until it has applied the login. A linearizable read waits for that.
    const mayLag = isFailure(result) && (result as CallProblem).symbol === 'ErrGRPCInvalidAuthToken';
    if (!mayLag || (await this.readLinearizably(endpoint)) !== 'served') return result;
    return this.callOnce(this.clientOf(endpoint), method, request, timeoutMs);
  }

  /** Makes a call without a certificate and without a user. It sends no secret, so it accepts each server. */
  callAsStranger<Request, Response extends object>(
    url: string,
    method: Method<Request, Response>,
    request: Request,
  ): Promise<Response | CallProblem> {
    const client = this.session.connect([url], { credentials: undefined, tls: { skipVerification: true } });
    return this.callOnce(client, method, request);
  }

  private async callOnce<Request, Response extends object>(
    client: Client,
    method: Method<Request, Response>,
    request: Request,
    timeoutMs = this.timeoutMs,
  ): Promise<Response | CallProblem> {
    try {
      return await client.call(method, request, { timeoutMs, policy });
    } catch (error) {
      return this.problemOf(error);
    }
  }

  async read(endpoint: string): Promise<Reading | Failure> {
    const page = readMetrics(endpoint, this.session.settings.options.tls, this.timeoutMs).then(
      (text) => ({ text }),
      (error: Error) => ({ problem: `/metrics cannot be read: ${error.message}` }),
    );
    const status = await this.call(endpoint, instanceStatus, {});
    // The metrics replace a status that the member rejects. They must not hide that it serves no clients.
    if (isFailure(status) && status.symbol === undefined) return page.then(() => status);
    return readingOf(status, await page);
  }

  readPage(endpoint: string, path: string): Promise<HttpPage | Failure> {
    return readPage(endpoint, path, this.session.settings.options.tls, this.timeoutMs).catch((error: Error) => ({
      problem: `${path} cannot be read: ${error.message}`,
    }));
  }

  async readLinearizably(endpoint: string): Promise<'served' | Failure> {
    const result = await this.callOnce(
      this.clientOf(endpoint),
      Range,
      // A member fails a read of the single key `health` whenever a write would fail.
      Range.request.create({ key: Buffer.from('health'), rangeEnd: Buffer.from('health\0'), countOnly: true }),
    );
    return !isFailure(result) || rejectionsAfterRead.includes(result.symbol ?? '') ? 'served' : result;
  }

  private clientOf(endpoint: string): Client {
    const { endpoints, options } = this.session.settings;
    // A token that the user sends only with TLS must not reach an advertised URL without it.
    const isSafe = usesTls(endpoint, options.tls) || endpoints.some((given) => !usesTls(given, options.tls));
    const client =
      this.clients.get(endpoint) ??
      this.session.connect([endpoint], { credentials: isSafe ? this.credentials : undefined });
    this.clients.set(endpoint, client);
    return client;
  }

  private problemOf(error: unknown): CallProblem {
    if (error instanceof DecodeError && error.code === 'out-of-range')
      return {
        problem: 'a revision or an index has reached 2^53',
        hint: 'Quorate cannot serve this data. Keep it on etcd.',
      };
    const failure = describeFailure(error);
    const { text, hint, symbol, isTimeout, outage } = failure;
    if (outage?.isUnreachable) return connectionFailure(failure);
    if (isTimeout)
      return { problem: `no response within ${formatDuration(this.timeoutMs)} (--command-timeout)`, isTimeout };
    // The client takes a call that it must not repeat for a write.
    const problem = error instanceof UnknownOutcomeError && error.cause === undefined ? error.problem : text;
    const isDenied = symbol === 'ErrGRPCPermissionDenied';
    if (!isDenied && symbol !== 'ErrGRPCUserEmpty') return { problem, hint, symbol };
    if (this.loginProblem !== undefined) return { problem: `the login has failed (${this.loginProblem})`, symbol };
    if (isDenied) return { problem: 'permission denied; use a user with the role root', symbol };
    return { problem: 'authentication is on; name a user with --user', symbol };
  }
}

/** Describes why the only endpoint of a client cannot be reached. */
function connectionFailure({ outage, hint }: CallFailure): Failure {
  const { url = '', problem = '', kind } = outage?.endpoints[0] ?? {};
  if (kind === 'connection/refused') return { problem: 'connection refused', hint };
  if (kind === 'connection/closed' && url.startsWith('https:')) return { problem, hint: advice['tls/closed'] };
  return { problem: problem.trim(), hint, isTimeout: kind === 'connection/timeout' };
}
