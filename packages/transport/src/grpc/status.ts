import { shareErrorClass } from '@quorate/base';
import { Http2Code } from '../http2/constants.ts';

export const GrpcStatus = {
  ok: 0,
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;

/** The names of the codes in the `grpc_code` label of metrics, by code. */
export const grpcStatusNames: readonly string[] = [
  'OK',
  'Canceled',
  'Unknown',
  'InvalidArgument',
  'DeadlineExceeded',
  'NotFound',
  'AlreadyExists',
  'PermissionDenied',
  'ResourceExhausted',
  'FailedPrecondition',
  'Aborted',
  'OutOfRange',
  'Unimplemented',
  'Internal',
  'Unavailable',
  'DataLoss',
  'Unauthenticated',
];

/** The error of a client's call that has ended with another status than 0. */
export class GrpcStatusError extends Error {
  /** One of {@link GrpcStatus}. */
  readonly code: number;
  /** The status message without the name of the code. */
  readonly details: string;

  constructor(code: number, details: string) {
    super(`${grpcStatusNames[code] ?? `Code(${code})`}: ${details}`);
    this.name = 'GrpcStatusError';
    this.code = code;
    this.details = details;
  }
}
shareErrorClass(GrpcStatusError, 'GrpcStatusError');

const statusByResetCode: Readonly<Record<number, number>> = {
  [Http2Code.refusedStream]: GrpcStatus.unavailable,
  [Http2Code.cancel]: GrpcStatus.cancelled,
  [Http2Code.enhanceYourCalm]: GrpcStatus.resourceExhausted,
  [Http2Code.inadequateSecurity]: GrpcStatus.permissionDenied,
};

/** Returns the status that a client reports for a reset without trailers (gRPC over HTTP/2, "Errors"). */
export const statusOfReset = (http2Code: number): number => statusByResetCode[http2Code] ?? GrpcStatus.internal;

const statusByHttpStatus: Readonly<Record<number, number>> = {
  400: GrpcStatus.internal,
  401: GrpcStatus.unauthenticated,
  403: GrpcStatus.permissionDenied,
  404: GrpcStatus.unimplemented,
  429: GrpcStatus.unavailable,
  502: GrpcStatus.unavailable,
  503: GrpcStatus.unavailable,
  504: GrpcStatus.unavailable,
};

/** Returns the status that a client reports for an HTTP response that is not gRPC. */
export const statusOfHttp = (httpStatus: number): number => statusByHttpStatus[httpStatus] ?? GrpcStatus.unknown;
