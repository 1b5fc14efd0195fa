import { errorSymbolOf, type Method, services, v3electionpb } from '@quorate/api';
import { copyBytes, TurnQueue } from '@quorate/base';
import {
  type Call,
  Cancellation,
  type GrpcServer,
  GrpcStatus,
  GrpcStatusError,
  type StreamCall,
} from '@quorate/transport';
import { campaign, observe, proclaim, readLeader, resign } from './concurrency/election.ts';
import { LocalCalls } from './concurrency/local-calls.ts';
import { lock, unlock } from './concurrency/lock.ts';
import { Waiters } from './concurrency/waiters.ts';
import type { MemberContext } from './member-context.ts';
import { refuseCall, refuseStream } from './preconditions.ts';
import { decodeRequest, failCall, replyMessage, writeMessage } from './responses.ts';

const localCallsPerTurn = 16;

interface Context {
  readonly member: MemberContext;
  callsFor(call: Call): LocalCalls;
}

/**
 * Serves v3lockpb.Lock and v3electionpb.Election. The handlers call this member's other services within the process,
 * with the caller's metadata. As in etcd, every error has the code Unknown and the text of its cause.
 */
export function registerConcurrency(server: GrpcServer, member: MemberContext): void {
  const { Lock, Unlock } = services.Lock.methods;
  const { Campaign, Proclaim, Resign, Leader, Observe } = services.Election.methods;
  const turns = new TurnQueue(member.clock, localCallsPerTurn);
  const context: Context = { member, callsFor: (call) => new LocalCalls(server.local, turns, call) };
  const waiters = new Waiters(member.memory.waiterBytes);
  serveUnary(server, context, Lock, lock, waiters);
  serveUnary(server, context, Unlock, unlock);
  serveUnary(server, context, Campaign, campaign, waiters);
  serveUnary(server, context, Proclaim, proclaim);
  serveUnary(server, context, Resign, resign);
  serveUnary(server, context, Leader, readLeader);
  server.registerStream(Observe.path, (call) => {
    if (!refuseStream(call, member)) serveObserve(context, call, waiters);
  });
}

function serveUnary<Q extends object, A extends object>(
  server: GrpcServer,
  { member, callsFor }: Context,
  method: Method<Q, A>,
  handle: (calls: LocalCalls, request: Q, cancellation: Cancellation) => Promise<Omit<A, 'unknown'>>,
  waiters?: Waiters,
): void {
  server.registerUnary(method.path, (call, bytes) => {
    const request = decodeRequest(call, method.request, copyBytes(bytes));
    if (request === undefined || refuseCall(call, member, false)) return;
    const leave = waiters?.enter(call, bytes.length);
    if (leave === 'full') {
      failCall(call, 'ErrGRPCRequestTooManyRequests', 'waiters');
      return;
    }
    const cancellation = new Cancellation();
    call.onCancel(() => cancellation.cancel());
    handle(callsFor(call), request, cancellation)
      .finally(leave)
      .then(
        (response) => replyMessage(call, method.response, response as A),
        (error: unknown) => failWith(call, error),
      );
  });
}

function serveObserve({ member, callsFor }: Context, call: StreamCall, waiters: Waiters): void {
  const cancellation = new Cancellation();
  let hasRequest = false;
  call.onCancel(() => cancellation.cancel());
  call.onEnd(() => {});
  call.onMessage((bytes) => {
    if (hasRequest) return;
    hasRequest = true;
    const request = decodeRequest(call, v3electionpb.LeaderRequest, copyBytes(bytes));
    if (request === undefined) return;
    const leave = waiters.enter(call, bytes.length);
    if (leave === 'full') {
      failCall(call, 'ErrGRPCRequestTooManyRequests', 'waiters');
      return;
    }
    const calls = callsFor(call);
    const observing = observe(calls, request, cancellation, (header, kv, flow) => {
      const response = v3electionpb.LeaderResponse.create({ header, kv });
      const canWrite = writeMessage(call, v3electionpb.LeaderResponse, response);
      if (!canWrite) call.onDrain(() => flow.resume());
      return canWrite;
    });
    observing.finally(leave).then(
      () => (member.serving.kind === 'stalled' ? failCall(call, 'MemberStalled') : call.end()),
      (error: unknown) => failWith(call, error),
    );
  });
  call.sendHeaders();
}

/** The key of a waiter stays on a stalled member, so a client that repeats its call elsewhere keeps its position. */
function failWith(call: Call, error: unknown): void {
  const text = error instanceof GrpcStatusError ? error.details : (error as Error).message;
  call.fail(errorSymbolOf(text) === 'MemberStalled' ? GrpcStatus.unavailable : GrpcStatus.unknown, text);
}
