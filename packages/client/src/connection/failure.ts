import { type ErrorSymbol, errorSymbolOf, GrpcStatus } from '@quorate/api';
import type { Unprocessed } from '@quorate/transport';
import { EtcdError, UnavailableError, UnknownOutcomeError } from '../errors.ts';
import { isUnsentByGrpcGo } from './proxy-failures.ts';

/**
 * What the status of a failed call tells about the request:
 * - `notProcessed`: no server has processed it, so that any request can be sent again
 * - `token`: the server has rejected the token and nothing else
 * - `lost`: a server may have processed it
 * - `final`: the server has rejected it, and would do so again
 */
export type Failure = 'notProcessed' | 'token' | 'lost' | 'final';

/** The server sends these errors before it processes a request, or instead of applying it. */
const notProcessed: ReadonlySet<ErrorSymbol | undefined> = new Set<ErrorSymbol>([
  'ErrGRPCNoLeader',
  'ErrGRPCNotCapable',
  'ErrGRPCNotSupportedForLearner',
  'ErrGRPCRequestTooManyRequests',
  'ErrGRPCUnhealthy',
  'MemberStalled',
  'ProposalDropped',
]);

const rejectedToken: ReadonlySet<ErrorSymbol | undefined> = new Set<ErrorSymbol>([
  'ErrGRPCInvalidAuthToken',
  'ErrGRPCAuthOldRevision',
  'ErrGRPCUserEmpty',
]);

/**
 * Tells whether the endpoint itself has failed, for example a proxy that responds with status 502 because its member is
 * down.
 */
export function isEndpointFailure(code: number, message: string): boolean {
  const isBroken = code === GrpcStatus.Unavailable || code === GrpcStatus.Internal || code === GrpcStatus.Unknown;
  return isBroken && errorSymbolOf(message) === undefined && failureOf(code, message) !== 'final';
}

/** Tells whether a call may succeed later. Errors of other classes come from the program's token function. */
export function isOutage(error: unknown): boolean {
  return error instanceof UnavailableError || error instanceof UnknownOutcomeError || !(error instanceof EtcdError);
}

/** @param unprocessed comes from the gRPC client with the status of a unary call */
export function failureOf(code: number, message: string, unprocessed?: Unprocessed): Failure {
  if (unprocessed !== undefined) return 'notProcessed';
  if (code === GrpcStatus.Unavailable && isUnsentByGrpcGo(message)) return 'notProcessed';
  const symbol = errorSymbolOf(message);
  if (notProcessed.has(symbol)) return 'notProcessed';
  if (rejectedToken.has(symbol)) return 'token';
  switch (code) {
    // A stream can end so, too, when the server stops.
    case GrpcStatus.OK:
    case GrpcStatus.Unavailable:
    case GrpcStatus.Canceled:
    case GrpcStatus.DeadlineExceeded:
    case GrpcStatus.Aborted:
      return 'lost';
    case GrpcStatus.Internal:
      // grpc-go and Quorate use this prefix if one end could not read or write a message.
      return message.startsWith('grpc: ') ? 'final' : 'lost';
    case GrpcStatus.Unknown:
      // Known texts are errors of the request. Others come from proxies between the client and the server.
      return symbol === undefined ? 'lost' : 'final';
    default:
      return 'final';
  }
}
