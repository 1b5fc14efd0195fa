import { GrpcStatus, loadMethods, type Method, services } from '@quorate/api';
import { backoffMs } from '@quorate/base';
import {
  type CallPolicy,
  type Client,
  type ConnectOptions,
  callPolicies,
  connect,
  EtcdError,
  PermissionDeniedError,
} from '@quorate/client';
import { ExitError, exitCodes, type Invocation, type Program } from '../command-line/command.ts';
import type { FlagValues } from '../command-line/flag.ts';
import { type Format, print, type Rendering, readFormat } from '../command-line/output.ts';
import { type CallFailure, describeFailure } from './call-failure.ts';
import { type ConnectionSettings, connectionSettings } from './connection-settings.ts';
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
      const client = connect(endpoints, { ...this.settings.options, ...overrides });
      this.clients.push(client);
      return client;
    } catch (error) {
      if (endpoints.length === 0) throw new ExitError(exitCodes.badConnection, 'etcdclient: no available endpoints');
      throw new ExitError(exitCodes.failure, (error as Error).message);
    }
  }

  /** The time that a short command may take. */
  get timeoutMs(): number {
    return this.flags.durationMs('command-timeout');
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
        const canWait = failure.isUnreachable && performance.now() + pauseMs < endMs;
        if (!canWait) {
          if (!isExpected?.(error)) this.logFailure(client, method.path, failure);
          throw error;
        }
        await new Promise((resolve) => setTimeout(resolve, pauseMs));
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
    const { text, hint: usualHint, isLogin } = describeFailure(error);
    const hint = advice ?? usualHint;
    const shown = describe === undefined ? text : describe(text);
    const message = this.program.stderr.isTTY === true && hint !== undefined ? `${shown}\n${hint}` : shown;
    return new ExitError(isLogin ? exitCodes.badConnection : exitCode, message, { cause: error });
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

/** Runs a command that talks to the cluster, and closes its connections. */
export async function withSession(invocation: Invocation, run: (session: Session) => Promise<void>): Promise<void> {
  addEnvironment(invocation, globalFlags);
  const session = new Session(invocation, await connectionSettings(invocation));
  try {
    await run(session);
  } catch (error) {
    throw error instanceof EtcdError ? session.failure(error) : error;
  } finally {
    await session.close();
  }
}
