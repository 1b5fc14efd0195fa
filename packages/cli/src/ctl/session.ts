import { GrpcStatus, loadMethods, type Method, services, timeoutErrors } from '@quorate/api';
import { backoffMs } from '@quorate/base';
import { nodeClock, sleep } from '@quorate/base/node';
import {
  type CallPolicy,
  type Client,
  type ConnectOptions,
  callPolicies,
  connect,
  EtcdError,
  PermissionDeniedError,
  UnknownOutcomeError,
} from '@quorate/client';
import { ExitError, exitCodes, type Invocation, type Program } from '../command-line/command.ts';
import type { FlagValues } from '../command-line/flag.ts';
import { type Format, print, type Rendering, readFormat } from '../command-line/output.ts';
import { tellPerson } from '../command-line/tell-person.ts';
import { type CallFailure, describeFailure } from './call-failure.ts';
import { type ConnectionSettings, connectionSettings, noTimeoutMs } from './connection-settings.ts';
import { addEnvironment } from './environment.ts';
import { globalFlags } from './global-flags.ts';
import { writeLog } from './log.ts';
import { permissionHint } from './permission-hint.ts';

export interface SessionCallOptions {
  /** The default is that of the flag `--command-timeout`. */
  readonly timeoutMs?: number;
  /** The code with which the program ends if the call fails. */
  readonly exitCode?: number;
  /** Puts the error into a sentence. */
  readonly describe?: (problem: string) => string;
  /** Returns true for errors that the caller handles, which are not logged. */
  readonly isExpected?: (error: unknown) => boolean;
}

/** A person or a script decides what to do about an error of the server. */
const writePolicy: CallPolicy = { ...callPolicies.write, needsLeader: false, acceptsErrors: true };

const firstRetryMs = 25;
const retryMsMax = 250;
const probeMsDefault = 2_000;
const sendBytesDefault = 2 * 1024 * 1024;

/** The connection of a command to the cluster, and its output. */
export class Session {
  readonly program: Program;
  readonly flags: FlagValues;
  readonly format: Format;
  readonly isHex: boolean;
  readonly settings: ConnectionSettings;
  private readonly clients: Client[] = [];
  private first: Client | undefined;
  /** A call has failed in a way that a missing quorum or a wrong endpoint would explain. */
  lacksResponse = false;
  /** A member has received a write, and has not said whether the cluster applies it. */
  hasUnknownOutcome = false;

  constructor({ program, flags }: Invocation, settings: ConnectionSettings) {
    this.program = program;
    this.flags = flags;
    this.settings = settings;
    this.format = readFormat(flags);
    this.isHex = flags.isOn('hex');
  }

  get endpoints(): readonly string[] {
    return this.settings.endpoints;
  }

  /** The client for all endpoints. */
  get client(): Client {
    this.first ??= this.connect(this.endpoints);
    return this.first;
  }

  /** Returns a client for some of the endpoints. It is closed with the session. */
  connect(endpoints: readonly string[], overrides?: ConnectOptions): Client {
    try {
      const client = connect(endpoints, { ...this.settings.options, timeoutMs: this.givenTimeoutMs, ...overrides });
      this.clients.push(client);
      return client;
    } catch (error) {
      if (endpoints.length === 0) throw new ExitError(exitCodes.badConnection, 'etcdclient: no available endpoints');
      throw new ExitError(exitCodes.failure, (error as Error).message, { cause: error });
    }
  }

  /** The time that a short command may take. */
  get timeoutMs(): number {
    return this.flags.durationMs('command-timeout');
  }

  /** It is undefined unless a flag or a variable sets it. */
  private get givenTimeoutMs(): number | undefined {
    return this.flags.isSet('command-timeout') ? Math.max(1, Math.ceil(this.timeoutMs)) : undefined;
  }

  /** The options of a call that etcdctl lets run as long as it needs. Only a timeout that the user has set applies. */
  get patient(): { readonly timeoutMs: number } {
    return { timeoutMs: this.givenTimeoutMs ?? noTimeoutMs };
  }

  /** The time that a member may take for a request that only helps to explain an error. */
  get probeTimeoutMs(): number {
    const dialMs = this.flags.durationMs('dial-timeout');
    return dialMs > 0 ? Math.ceil(dialMs) : probeMsDefault;
  }

  /** Makes a call. @throws ExitError with etcdctl's message */
  async call<Request extends object, Response extends object>(
    method: Method<Request, Response>,
    request: Request,
    options: SessionCallOptions = {},
  ): Promise<Response> {
    try {
      return await this.tryCall(this.client, method, request, options);
    } catch (error) {
      if (!(error instanceof PermissionDeniedError) || this.program.stderr.isTTY !== true)
        throw this.failure(error, options);
      throw this.failure(
        error,
        options,
        await permissionHint(this.client, this.settings.options, method.path, request),
      );
    }
  }

  /** Makes a call with one of the clients. It waits for a server that is about to start. @throws EtcdError */
  async tryCall<Request extends object, Response extends object>(
    client: Client,
    method: Method<Request, Response>,
    request: Request,
    { timeoutMs = this.timeoutMs, isExpected }: SessionCallOptions = {},
  ): Promise<Response> {
    const bytes = method.request.byteLength(request);
    const bytesMax = this.flags.integer('max-request-bytes') || sendBytesDefault;
    if (bytes > bytesMax) {
      const problem = `trying to send message larger than max (${bytes} vs. ${bytesMax})`;
      const error = new EtcdError(problem, { code: GrpcStatus.ResourceExhausted });
      if (!isExpected?.(error)) this.logFailure(client, method.path, describeFailure(error));
      throw error;
    }
    const isRead = readMethods.has(method.path);
    const policy = isRead ? callPolicies.localRead : writePolicy;
    const endMs = performance.now() + timeoutMs;
    for (let failures = 1; ; failures++) {
      try {
        return await client.call(method, request, {
          timeoutMs: Math.max(1, Math.ceil(endMs - performance.now())),
          policy,
        });
      } catch (error) {
        const failure = describeFailure(error);
        const pauseMs = backoffMs(firstRetryMs, failures, retryMsMax);
        const canWait = failure.outage?.isUnreachable === true && performance.now() + pauseMs < endMs;
        if (!canWait) {
          this.lacksResponse ||= isUnanswered(failure);
          this.hasUnknownOutcome ||= writeMethods.test(method.path) && hasUnknownOutcome(error, failure);
          if (!isExpected?.(error)) this.logFailure(client, method.path, failure);
          throw error;
        }
        await sleep(pauseMs);
      }
    }
  }

  /** Returns the error with which the program ends, with a hint for a person at a terminal. */
  failure(
    error: unknown,
    { exitCode = exitCodes.failure, describe }: SessionCallOptions = {},
    advice?: string,
  ): ExitError {
    if (error instanceof ExitError) return error;
    const failure = describeFailure(error);
    const { text, hint, isLogin } = failure;
    this.lacksResponse ||= isUnanswered(failure);
    const message = describe === undefined ? text : describe(text);
    return new ExitError(isLogin ? exitCodes.badConnection : exitCode, message, {
      cause: error,
      advice: advice ?? hint,
    });
  }

  private logFailure({ endpoints }: Client, method: string, { status, isLogin }: CallFailure): void {
    if (this.program.stderr.isTTY === true) return;
    const path = isLogin ? services.Auth.methods.Authenticate.path : method;
    const target = `etcd-endpoints://${(endpoints[0] ?? '').replace(/^\w+:\/\//, '')}`;
    const details = { target, method: path, attempt: 0, error: status };
    writeLog(this.program, 'warn', 'retrying of unary invoker failed', details, 'etcd-client');
  }

  print(rendering: Rendering): void {
    print(this.program, this.format, rendering);
  }

  async close(): Promise<void> {
    await Promise.all(this.clients.map((client) => client.close()));
  }
}

/** The client may send these requests again. */
const readMethods: ReadonlySet<string> = new Set([
  ...['KV/Range', 'Lease/LeaseTimeToLive', 'Lease/LeaseLeases', 'Cluster/MemberList', 'Maintenance/Status'].map(
    (name) => `/etcdserverpb.${name}`,
  ),
  ...Object.values(loadMethods).map(({ path }) => path),
]);

/** These methods change the data, the members or the users. */
const writeMethods = /\/(?:Put|Txn|Compact)$|Add|Delete|Remove|Update|Promote|Grant|Revoke|Change|Enable|Disable/;

const hasUnknownOutcome = (error: unknown, { symbol }: CallFailure): boolean =>
  error instanceof UnknownOutcomeError || timeoutErrors.has(symbol);

/**
 * Runs a command that talks to the cluster, and closes its connections. A person is told why the cluster does not
 * respond, unless the command `diagnoses` that itself.
 */
export async function withSession(
  invocation: Invocation,
  run: (session: Session) => Promise<void>,
  { diagnoses = false } = {},
): Promise<void> {
  addEnvironment(invocation, globalFlags);
  const session = new Session(invocation, await connectionSettings(invocation));
  const isShown = !diagnoses && invocation.program.stderr.isTTY === true;
  const stopWaiting = isShown ? explainLongWait(session) : undefined;
  try {
    await run(session).finally(stopWaiting);
  } catch (thrown) {
    const error = thrown instanceof EtcdError ? session.failure(thrown) : thrown;
    throw isShown && (session.lacksResponse || session.hasUnknownOutcome) ? await withReason(session, error) : error;
  } finally {
    await session.close();
  }
}

const isUnanswered = ({ isTimeout, symbol }: CallFailure): boolean =>
  isTimeout || symbol === 'ErrGRPCNoLeader' || timeoutErrors.has(symbol);

/** Other commands start faster without the modules for HTTP. */
const whyNoResponse = async (session: Session) => (await import('./why-no-response.ts')).whyNoResponse(session);

/** Adds to an error why the cluster has not responded. */
async function withReason(session: Session, error: unknown): Promise<unknown> {
  const reason = await whyNoResponse(session);
  const warnings = session.hasUnknownOutcome
    ? ['The write may still be applied. Check that before you repeat it.']
    : [];
  if (!(error instanceof ExitError)) {
    tellPerson(session.program, reason, ...warnings);
    return error;
  }
  const remedy =
    reason ??
    error.explanation.advice ??
    'Run "doctor", which finds stopped and slow members, or raise --command-timeout.';
  const advice = [remedy, ...warnings].join('\n');
  return new ExitError(error.exitCode, error.message, { ...error.explanation, cause: error.cause, advice });
}

/** A command with a timeout has ended by this time after its timeout. */
const waitMarginMs = 200;

/**
 * Commands such as `watch`, `lock` and `user list` have no timeout by default. If such a command still runs after the
 * usual timeout and the cluster does not respond, a person is told why.
 * @returns a function to call when the command has ended
 */
function explainLongWait(session: Session): () => void {
  let hasEnded = false;
  const explain = async (): Promise<void> => {
    const reason = await whyNoResponse(session).catch(() => undefined);
    if (reason !== undefined && !hasEnded) tellPerson(session.program, `Warning: the command still waits. ${reason}`);
  };
  const timer = nodeClock.setTimer(session.timeoutMs + waitMarginMs, explain);
  return () => {
    hasEnded = true;
    timer.cancel();
  };
}
