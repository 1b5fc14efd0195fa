import { type ErrorSymbol, errors, type Method, services, v3electionpb } from '@quorate/api';
import { copyBytes } from '@quorate/base';
import {
  type Call,
  Cancellation,
  type GrpcServer,
  GrpcStatus,
  GrpcStatusError,
  type StreamCall,
} from '@quorate/transport';
import { decodeRequest, failCall, replyMessage, writeMessage } from '../calls/responses.ts';
import type { AcquireDeps } from './concurrency/acquire.ts';
import { campaign, type LeaderListener, observe, proclaim, readLeader, resign } from './concurrency/election.ts';
import { rangeOf } from './concurrency/key-queue.ts';
import type { KeyRemover } from './concurrency/key-remover.ts';
import { LocalCalls } from './concurrency/local-calls.ts';
import { lock, unlock } from './concurrency/lock.ts';
import { type WaiterDeps, WaitQueues } from './concurrency/wait-queues.ts';
import { Waiters } from './concurrency/waiters.ts';
import { WriteWindow } from './concurrency/write-window.ts';
import type { MemberContext } from './member-context.ts';
import { needsLeader, refuseStream, refuseUnlessServing } from './preconditions.ts';

interface Context {
  readonly member: MemberContext;
  readonly remover: KeyRemover;
  readonly queues: WaitQueues;
  callsFor(call: Call, isWaiter?: boolean): LocalCalls;
}

/**
 * Serves v3lockpb.Lock and v3electionpb.Election. The handlers call this member's other services within the process,
 * with the caller's metadata.
 */
export function registerConcurrency(server: GrpcServer, member: MemberContext, remover: KeyRemover): void {
  const { Lock, Unlock } = services.Lock.methods;
  const { Campaign, Proclaim, Resign, Leader, Observe } = services.Election.methods;
  const window = new WriteWindow();
  const callsFor = (call: Call, isWaiter = false) =>
    new LocalCalls(server.local, member.slices, call, isWaiter ? window : undefined);
  const context: Context = { member, remover, queues: new WaitQueues(), callsFor };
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
  { member, remover, queues, callsFor }: Context,
  method: Method<Q, A>,
  handle: (deps: AcquireDeps, request: Q) => Promise<Omit<A, 'unknown'>>,
  waiters?: Waiters,
): void {
  server.registerUnary(method.path, (call, bytes) => {
    const request = decodeRequest(call, method.request, copyBytes(bytes));
    if (request === undefined || (waiters ? refuseStream(call, member) : refuseUnlessServing(call, member, false)))
      return;
    const leave = waiters?.enter(call, bytes.length);
    if (leave === 'full') {
      failCall(call, 'ErrGRPCRequestTooManyRequests', 'waiters');
      return;
    }
    const cancellation = new Cancellation();
    call.onCancel(() => cancellation.cancel());
    const calls = callsFor(call, waiters !== undefined);
    calls
      .takeTurn()
      .then(() => handle({ calls, remover, queues, cancellation, guard: guardOf(member, call) }, request))
      .finally(leave)
      .then(
        (response) => replyMessage(call, method.response, response as A),
        (error: unknown) => failWith(call, error),
      );
  });
}

function guardOf({ access, streams }: MemberContext, call: Call): WaiterDeps['guard'] {
  return ({ key, rangeEnd }, fail) => {
    const end = (symbol: ErrorSymbol) => fail(new GrpcStatusError(errors[symbol].sentCode, errors[symbol].message));
    const releaseGuard = access.guard(call, (identity) => access.permissions.checkRange(identity, key, rangeEnd), end);
    const removeStream = streams.add(end, false);
    return () => {
      releaseGuard();
      removeStream();
    };
  };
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
    const send: LeaderListener = (header, kv, flow) => {
      const response = v3electionpb.LeaderResponse.create({ header, kv });
      const canWrite = writeMessage(call, v3electionpb.LeaderResponse, response);
      if (!canWrite) call.onDrain(() => flow.resume());
      return canWrite;
    };
    const end = (symbol: ErrorSymbol) => {
      failCall(call, symbol);
      cancellation.cancel();
    };
    const { access } = member;
    const { key, rangeEnd } = rangeOf(request.name);
    let releaseGuard: (() => void) | undefined;
    const observing = observe(callsFor(call), request, cancellation, send, () => {
      releaseGuard ??= access.guard(call, (identity) => access.permissions.checkRange(identity, key, rangeEnd), end);
    });
    const removeStream = member.streams.add(end, needsLeader(call));
    observing
      .finally(leave)
      .finally(removeStream)
      .finally(() => releaseGuard?.())
      .then(
        () => call.end(),
        (error: unknown) => failWith(call, error),
      );
  });
  call.sendHeaders();
}

/**
 * As in etcd, an error has the code Unknown and the text of its cause. But Unavailable stays, so that the client
 * repeats its call.
 */
function failWith(call: Call, error: unknown): void {
  if (!(error instanceof GrpcStatusError)) call.fail(GrpcStatus.unknown, (error as Error).message);
  else call.fail(error.code === GrpcStatus.unavailable ? error.code : GrpcStatus.unknown, error.details);
}
