import { errors, type Method, services } from '@quorate/api';
import type { Timer } from '@quorate/base';
import type { Network } from '@quorate/simulated-io';
import { GrpcStatus, GrpcStatusError, type Peer } from '@quorate/transport';
import type { SimulatedNode } from '../member/simulated-node.ts';
import { ClientStream } from './client-stream.ts';

/** The result of a call, as far as its client can know. */
export type CallOutcome<Response> =
  /** `processNumber` names the process of the node that responded. Another one may run when the response arrives. */
  | { readonly kind: 'ok'; readonly response: Response; readonly processNumber: number }
  /** The request changed nothing. */
  | { readonly kind: 'rejected'; readonly code: number; readonly text: string }
  | { readonly kind: 'unknown'; readonly code: number; readonly text: string };

/** Formats an outcome for the trace. */
export function describeOutcome(outcome: CallOutcome<unknown>): string {
  return outcome.kind === 'ok' ? 'ok' : `${outcome.kind} ${outcome.code} ${outcome.text}`;
}

/** Names the member that responded, or would have: the node with the number of its process. */
export function memberOf(node: SimulatedNode, outcome: CallOutcome<unknown>): string {
  return `${node.name}.${outcome.kind === 'ok' ? outcome.processNumber : node.processNumber}`;
}

export interface CallSettings {
  readonly timeoutMs: number;
}

export interface StreamSettings extends CallSettings {
  /** The client reads nothing for this time after the first response. */
  readonly readPauseMs?: number;
}

export interface Login {
  readonly name: string;
  readonly password: string;
}

const loginMs = 2_000;
const noToken = { kind: 'rejected', code: GrpcStatus.unavailable, text: 'no token available' } as const;

/** With these codes etcd reports that a request changed nothing. With any other code the outcome is unknown. */
const rejectionCodes = new Set<number>([
  GrpcStatus.invalidArgument,
  GrpcStatus.notFound,
  GrpcStatus.alreadyExists,
  GrpcStatus.permissionDenied,
  GrpcStatus.unauthenticated,
  GrpcStatus.failedPrecondition,
  GrpcStatus.outOfRange,
  GrpcStatus.resourceExhausted,
]);

/** Sends the requests of a client over the simulated network. */
export class RpcClient {
  readonly name: string;
  readonly network: Network;
  /** The user of the client; undefined while authentication is disabled. */
  login: Login | undefined;
  /** A member tells connections apart by this object. */
  private readonly peer: Peer;
  private readonly tokens = new Map<SimulatedNode, string>();

  constructor(name: string, network: Network, login?: Login) {
    this.name = name;
    this.network = network;
    this.login = login;
    this.peer = { address: name, secure: false, certificate: null };
  }

  /**
   * Makes a unary call. Resolves when the client knows the result or its timeout expires. With a {@link login} the call
   * carries a token; when the member rejects the token, the client gets a new one and retries once.
   */
  async call<Request, Response>(
    node: SimulatedNode,
    method: Method<Request, Response>,
    request: Request,
    settings: CallSettings,
  ): Promise<CallOutcome<Response>> {
    const token = await this.tokenAt(node);
    if (token === undefined) {
      if (this.login !== undefined) return noToken;
      return this.callOnce(node, method, request, settings, undefined);
    }
    const outcome = await this.callOnce(node, method, request, settings, token);
    if (outcome.kind !== 'rejected' || !isTokenError(outcome.code, outcome.text)) return outcome;
    this.forgetToken(node);
    const another = await this.tokenAt(node);
    return another === undefined ? noToken : this.callOnce(node, method, request, settings, another);
  }

  /**
   * Makes a call with one request and a stream of responses. Resolves when the stream ends or its timeout expires.
   * @param responses receives each response, also if the call fails later
   */
  async stream<Request, Response>(
    node: SimulatedNode,
    method: Method<Request, Response>,
    request: Request,
    { timeoutMs, readPauseMs = 0 }: StreamSettings,
    responses: Response[],
  ): Promise<CallOutcome<readonly Response[]>> {
    const { network, name } = this;
    const token = await this.tokenAt(node);
    if (token === undefined && this.login !== undefined) return noToken;
    return new Promise((resolve) => {
      const timer = network.scheduler.after(timeoutMs, () => {
        stream.cancel();
        resolve(failureOf(GrpcStatus.deadlineExceeded, 'timed out'));
      });
      const message = (response: Response) => {
        if (responses.push(response) === 1 && readPauseMs > 0) stream.pauseReading(readPauseMs);
      };
      const end = (code: number, text: string) => {
        timer.cancel();
        if (isTokenError(code, text)) this.forgetToken(node);
        if (code === GrpcStatus.ok) resolve({ kind: 'ok', response: responses, processNumber: stream.processNumber });
        else resolve(stream.processNumber === 0 ? { kind: 'rejected', code, text } : failureOf(code, text));
      };
      const stream = new ClientStream(network, name, node, method, { message, end }, token);
      stream.send(request);
    });
  }

  /** Returns the client's token for a member; undefined without a login, or when the member issues none now. */
  async tokenAt(node: SimulatedNode): Promise<string | undefined> {
    const { login } = this;
    if (login === undefined) return undefined;
    const known = this.tokens.get(node);
    if (known !== undefined) return known;
    const { methods } = services.Auth;
    const outcome = await this.callOnce(node, methods.Authenticate, login, { timeoutMs: loginMs }, undefined);
    if (outcome.kind !== 'ok') return undefined;
    this.tokens.set(node, outcome.response.token);
    return outcome.response.token;
  }

  forgetToken(node: SimulatedNode): void {
    this.tokens.delete(node);
  }

  private callOnce<Request, Response>(
    node: SimulatedNode,
    method: Method<Request, Response>,
    request: Request,
    settings: CallSettings,
    token: string | undefined,
  ): Promise<CallOutcome<Response>> {
    const { network, name } = this;
    const { scheduler } = network;
    const bytes = method.request.encode(request);
    return new Promise((resolve) => {
      let isOver = false;
      let stopListening = () => {};
      const end = (outcome: CallOutcome<Response>) => {
        if (isOver) return;
        isOver = true;
        if (outcome.kind === 'ok') node.answeredMethods.add(method.path);
        timer.cancel();
        stopListening();
        resolve(outcome);
      };
      const fail = (code: number, text: string) => end(failureOf(code, text));
      const timer: Timer = scheduler.after(settings.timeoutMs, () => fail(GrpcStatus.deadlineExceeded, 'timed out'));
      const respond = (action: () => void) => void network.sendSegment(node.name, name, action);
      network.sendSegment(name, node.name, () => {
        if (isOver) return;
        if (!node.isAlive || node.grpc === undefined) {
          return respond(() => end({ kind: 'rejected', code: GrpcStatus.unavailable, text: 'connection refused' }));
        }
        stopListening = node.onDown(() => respond(() => fail(GrpcStatus.unavailable, 'connection reset')));
        node.at(scheduler.nowMs, () => {
          const { processNumber, grpc } = node;

          const metadata = token === undefined ? [] : ([['token', token]] as const);
          grpc?.local
            .unary(method.path, bytes, { timeoutMs: settings.timeoutMs, metadata, peer: this.peer })
            .then(
              (response) => () => end({ kind: 'ok', response: method.response.decode(response), processNumber }),
              (error: unknown) => () => fail(...statusOf(error)),
            )
            // When the process of the node ends first, there is no response.
            .then((action) => node.isCurrentProcess(processNumber) && respond(action));
        });
      });
    });
  }
}

function failureOf(code: number, text: string): CallOutcome<never> {
  return { kind: rejectionCodes.has(code) ? 'rejected' : 'unknown', code, text };
}

function isTokenError(code: number, text: string): boolean {
  return code === GrpcStatus.unauthenticated || text === errors.ErrGRPCAuthOldRevision.message;
}

/** Returns the gRPC status of a failed call. */
export function statusOf(error: unknown): [code: number, message: string] {
  return error instanceof GrpcStatusError ? [error.code, error.details] : [GrpcStatus.unknown, String(error)];
}
