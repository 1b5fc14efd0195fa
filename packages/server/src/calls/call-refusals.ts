import type { ErrorSymbol } from '@quorate/api';
import type { LimitName } from '@quorate/base';
import type { Call } from '@quorate/transport';
import { addressOf } from './call-address.ts';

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

/** Reports that a limit refuses a call. For a call that a lock or an election makes, it names their client. */
export function reportRefusal(refused: Pick<Call, 'fail'>, limit: LimitName): void {
  const call = refused as Call;
  call.refusals?.report(limit, addressOf(call.parent ?? call));
}
