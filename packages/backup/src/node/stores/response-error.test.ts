import assert from 'node:assert/strict';
import { test } from 'node:test';
import { responseError, safeText } from './response-error.ts';
import { detailsOf } from './store-error.ts';

const errorOf = (status: number, code: string, message = '', advice?: string) =>
  responseError({ status, headers: {} }, `<Code>${code}</Code><Message>${message}</Message>`, [], advice);

function verdictOf(status: number, code = ''): string {
  const error = errorOf(status, code);
  return detailsOf(error).isTransient ? `transient ${error.code}` : error.code;
}

test('the status of a response tells whether a retry or another setting can help', () => {
  for (const [verdict, statuses] of [
    ['transient backup/store', [408, 429, 500, 502, 503]],
    ['backup/target', [300, 307, 399, 401, 403]],
    ['backup/store', [200, 299, 400, 402, 404, 409, 499, 501]],
  ] as const) {
    for (const status of statuses) assert.equal(verdictOf(status), verdict, `${status}`);
  }
});

test('the code of a response tells it where the status does not', () => {
  for (const [verdict, status, codes] of [
    ['transient backup/store', 400, 'BadDigest IDPCommunicationError IncompleteBody OperationAborted RequestTimeout'],
    ['transient backup/store', 200, 'InternalError ServiceUnavailable SlowDown Throttling'],
    ['transient backup/store', 400, 'ThrottlingException RequestLimitExceeded RequestTimeoutException'],
    ['transient backup/store', 403, 'RequestThrottled'],
    ['backup/target', 400, 'ExpiredToken InvalidAccessKeyId InvalidToken SignatureDoesNotMatch TokenRefreshRequired'],
    ['backup/target', 400, 'AuthorizationHeaderMalformed ExpiredTokenException InvalidBucketName'],
    ['backup/target', 400, 'InvalidIdentityToken NoSuchBucket ValidationError'],
    ['backup/not-found', 404, 'NoSuchKey'],
    ['backup/store', 403, 'QuotaExceeded'],
  ] as const) {
    for (const code of codes.split(' ')) assert.equal(verdictOf(status, code), verdict, code);
  }
});

test('the message of an error has the code, the status, an explanation and the advice', () => {
  for (const [name, error, message] of [
    ['a server error without a code', errorOf(500, ''), 'HTTP status 500'],
    [
      'a client error without a code',
      errorOf(499, ''),
      'HTTP status 499: check that the endpoint is the address of the S3 API',
    ],
    ['an unknown code with a text', errorOf(400, 'Odd', ' It fails. '), 'Odd (HTTP status 400): It fails.'],
    [
      'an unknown code with advice',
      errorOf(400, 'Odd', 'It fails.', 'try this'),
      'Odd (HTTP status 400): It fails; try this',
    ],
    ['a known code', errorOf(404, 'NoSuchBucket', 'No.'), 'NoSuchBucket (HTTP status 404): the bucket does not exist'],
  ] as const) {
    assert.equal(error.message, message, name);
  }
  assert.match(errorOf(403, 'SignatureDoesNotMatch').message, /the secret access key is wrong/);
});

test('a text of the server loses its secrets, also encoded ones, and is cut to 300 characters', () => {
  assert.equal(safeText('a/b a%2Fb a/b c', ['', undefined, 'a/b']), '*** *** *** c');
  assert.equal(safeText(`${'x'.repeat(298)}secret`, ['secret']), `${'x'.repeat(298)}**`);
});
