import { CodedError } from '@quorate/base';
import { printable } from '@quorate/text-formats';
import { isServerError, isThrottlingError, isTransientError } from '@smithy/core/retry';
import type { StoreErrorCode } from '../../backup-store.ts';
import type { HttpResponse } from './http-client.ts';
import type { StoreError } from './store-error.ts';
import { textOf } from './xml.ts';

const serverTextLengthMax = 300;

/**
 * The SDK's rules for all services lack these codes of S3 and STS, which come with a status of 400, 409 or even 200.
 */
const transientServiceCodes = [
  'BadDigest',
  'IDPCommunicationError',
  'IncompleteBody',
  'InternalError',
  'OperationAborted',
  'ServiceUnavailable',
];

/** Newer credentials may help against these codes. */
export const credentialsCodes = [
  'ExpiredToken',
  'InvalidAccessKeyId',
  'InvalidToken',
  'SignatureDoesNotMatch',
  'TokenRefreshRequired',
];

const targetCodes = [
  ...credentialsCodes,
  'AuthorizationHeaderMalformed',
  'ExpiredTokenException',
  'InvalidBucketName',
  'InvalidIdentityToken',
  'NoSuchBucket',
  'ValidationError',
];

type ResponseHead = Pick<HttpResponse, 'status' | 'headers'>;

/** Converts an error response of S3 or STS. Its body may repeat credentials, so only code and message are used. */
export function responseError(
  response: ResponseHead,
  xml: string,
  secrets: readonly (string | undefined)[],
  advice?: string,
): StoreError {
  const { status } = response;
  const serverCode = safeText(textOf(xml, 'Code'), secrets);
  const isTransient = isRetryable(status, serverCode);
  const summary = serverCode === '' ? `HTTP status ${status}` : `${serverCode} (HTTP status ${status})`;
  const explanation = explain(response, serverCode) ?? safeText(textOf(xml, 'Message'), secrets);
  const cause = explanation === '' ? summary : `${summary}: ${explanation}`;
  const message = advice === undefined ? cause : `${cause.replace(/\.$/, '')}; ${advice}`;
  return new CodedError(isTransient ? 'backup/store' : codeOf(status, serverCode), message, {
    data: { isTransient, serverCode },
  });
}

/** Tells whether the same request may succeed in a moment. */
export function isRetryable(status: number, serverCode: string): boolean {
  const error = { name: serverCode, message: '', $metadata: { httpStatusCode: status } };
  if (isThrottlingError(error) || isTransientError(error) || transientServiceCodes.includes(serverCode)) return true;
  // Proxies report their own trouble with 408 or 520. With 501, a server says that it lacks a feature.
  return status === 408 || (isServerError(error) && status !== 501);
}

/** Returns the time at which the server has responded, so that ages do not depend on this machine's clock. */
export function serverTimeMs({ headers }: Pick<HttpResponse, 'headers'>): number {
  return Date.parse(headers.date ?? '') || Date.now();
}

function codeOf(status: number, serverCode: string): StoreErrorCode {
  // A status of 404 alone may come from a proxy and says nothing about the file.
  if (serverCode === 'NoSuchKey') return 'backup/not-found';
  // Ceph reports a full bucket with a status of 403.
  if (serverCode === 'QuotaExceeded') return 'backup/store';
  const isRedirect = status >= 300 && status < 400;
  return isRedirect || status === 401 || status === 403 || targetCodes.includes(serverCode)
    ? 'backup/target'
    : 'backup/store';
}

function explain(response: ResponseHead, serverCode: string): string | undefined {
  if (serverCode === 'RequestTimeTooSkewed') {
    const seconds = Math.round((Date.now() - serverTimeMs(response)) / 1000);
    return `the clock of this machine is ${Math.abs(seconds)} s ${seconds > 0 ? 'ahead of' : 'behind'} the server's`;
  }
  if (serverCode === 'SignatureDoesNotMatch') return 'the secret access key is wrong, or a proxy changes the request';
  if (serverCode === 'NoSuchBucket') return 'the bucket does not exist';
  if (serverCode === '' && response.status < 500) return 'check that the endpoint is the address of the S3 API';
  return undefined;
}

/** Makes a text of the server fit for a message. */
export function safeText(text: string, secrets: readonly (string | undefined)[]): string {
  let safe = text.trim();
  for (const secret of secrets) {
    if (secret) safe = safe.replaceAll(secret, '***').replaceAll(encodeURIComponent(secret), '***');
  }
  return printable(safe.slice(0, serverTextLengthMax));
}
