import type { Method } from '@quorate/api';
import { encodeRequest } from '../arguments.ts';
import { withCallerStack } from '../caller-stack.ts';
import { checkOptions } from '../check-options.ts';
import { knownOptions } from '../known-options.ts';
import { requireWellFormedFields } from '../well-formed.ts';
import type { CallerParts, CallOptions, CallPolicy, RepeatableCallOptions } from './call-types.ts';
import { StreamCall, type StreamHandlers } from './stream-call.ts';
import { UnaryCall, type UnaryRequest } from './unary-call.ts';

/** How the client treats the usual kinds of requests. */
export const callPolicies = {
  read: { isWrite: false, isRepeatable: true, needsLeader: true },
  localRead: { isWrite: false, isRepeatable: true, needsLeader: false },
  write: { isWrite: true, isRepeatable: false, needsLeader: true },
  repeatableWrite: { isWrite: true, isRepeatable: true, needsLeader: true, repeatMs: 1_000 },
} as const satisfies Record<string, CallPolicy>;

const noCallOptions: CallOptions = {};

/** Sends the calls of a client to the cluster. */
export class Caller {
  readonly parts: CallerParts;

  constructor(parts: CallerParts) {
    this.parts = parts;
  }

  /** Sends a request and returns the encoded response, which the caller owns. `request` must not change until then. */
  send(
    path: string,
    request: Uint8Array,
    policy: CallPolicy,
    options: RepeatableCallOptions = noCallOptions,
  ): Promise<Uint8Array> {
    const { scopes } = this.parts;
    const scope = scopes.current;
    const unary = { path, request, policy, options };
    if (scope === undefined) return this.start(unary);
    return scope.admit(path, policy, () => scopes.outside(() => this.start(unary)));
  }

  private start(request: UnaryRequest): Promise<Uint8Array> {
    return new Promise((resolve, reject) => new UnaryCall(this.parts, request, resolve, reject).start());
  }

  /** Sends a request and returns the response. */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    policy: CallPolicy,
    options?: RepeatableCallOptions,
  ): Promise<Response> {
    try {
      return method.response.decode(await this.send(method.path, encodeRequest(method, request), policy, options));
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  /** Does the same with options that come straight from the program. */
  checkedCall<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    policy: CallPolicy,
    options: CallOptions | undefined,
  ): Promise<Response> {
    checkOptions(method.name, options, knownOptions.call);
    requireWellFormedFields(request);
    return this.call(method, request, policy, options);
  }

  /** Creates a stream, which `start` opens. */
  stream(path: string, handlers: StreamHandlers): StreamCall {
    return new StreamCall(this.parts, path, handlers);
  }
}
