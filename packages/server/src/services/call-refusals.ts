import type { ErrorSymbol } from '@quorate/api';
import type { LimitName, Refusals } from '@quorate/base';
import type { Call, HandlerWrapper } from '@quorate/transport';
import { addressOf } from './call-address.ts';

type ReportingCall = Call & { refusals?: Refusals };

/** The errors that mean that a limit has refused a call. */
export const limitOfError: Partial<Record<ErrorSymbol, LimitName>> = {
  ErrGRPCRequestTooLarge: 'request-size',
  ErrGRPCTooManyOps: 'txn-operations',
  ErrGRPCRequestTooManyRequests: 'waiting-requests',
  TxnReadsTooMuch: 'txn-reads',
  ResponseTooLarge: 'response-size',
  AppliedResponseTooLarge: 'response-size',
  DeleteTooLarge: 'delete-size',
  MemoryFull: 'key-index',
};

/** Gives each call the `Refusals` of its member, because most code that fails a call knows only the call. */
export function attachRefusals(refusals: Refusals): HandlerWrapper {
  return {
    unary: (handler) => (call, message) => {
      (call as ReportingCall).refusals = refusals;
      handler(call, message);
    },
    stream: (handler) => (call) => {
      (call as ReportingCall).refusals = refusals;
      handler(call);
    },
  };
}

/** Reports that a limit refuses a call. For a call that a lock or an election makes, it names their client. */
export function reportRefusal(refused: Pick<Call, 'fail'>, limit: LimitName): void {
  const call = refused as ReportingCall;
  call.refusals?.report(limit, addressOf(call.parent ?? call));
}
