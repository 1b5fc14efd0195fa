import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, it, type TestContext } from 'node:test';
import { inspect } from 'node:util';
import { Deferred, silentLogger } from '@quorate/base';
import { double } from '@quorate/base/testing';
import type { S3Client, S3Request } from './s3-client.ts';
import { defaultS3Limits } from './s3-limits.ts';
import { partsMax, upload } from './s3-upload.ts';
import { inChunks, openOnMock, readAll, startMock, testPartBytes } from './testing/fixtures.ts';
import { errorReply, type Fault, tag } from './testing/mock-s3.ts';

const small = Buffer.from('content');
const large = randomBytes(testPartBytes * 4.5);
/** A test with this limit must also pass if a busy machine causes further timeouts. */
const shortTimeout = { limits: { timeoutMs: 100 } };
const cutAfter =
  (bytes: number, next: 'end' | 'silence' = 'end'): Fault =>
  (serve) => ({ ...serve(), cut: { bytes, next } });

async function setUp(t: TestContext, options: Parameters<typeof openOnMock>[2] = {}) {
  const s3 = await startMock(t);
  s3.files.set('large', large);
  return { s3, store: await openOnMock(t, s3, options) };
}

describe('a request to S3', () => {
  it('reuses its connection', async (t) => {
    const { s3, store } = await setUp(t);
    await store.write('a', small);
    await readAll(store, 'a');
    await store.remove(['a']);
    await store.list('');
    assert.equal(s3.connections, 1);
  });

  it('is repeated after a transient failure', async (t) => {
    const { s3, store } = await setUp(t);
    const replies = [errorReply(503, 'SlowDown'), errorReply(400, 'RequestTimeout'), { status: 502 }, { status: 429 }];
    for (const fault of [...replies, 'reset' as const]) {
      s3.files.clear();
      s3.inject('PutObject', fault, 2);
      await store.write('a', small);
      assert.deepEqual(s3.files.get('a'), small);
    }
  });

  it('fails after a few attempts, and at once if it is denied', async (t) => {
    const { s3, store } = await setUp(t);
    s3.inject('PutObject', errorReply(500, 'InternalError'), defaultS3Limits.attemptsMax);
    await assert.rejects(store.write('a', small), { code: 'backup/store', message: /s3:\/\/bucket\/a: InternalError/ });
    s3.inject('PutObject', errorReply(403, 'AccessDenied'));
    await assert.rejects(store.write('a', small), { code: 'backup/target', message: /AccessDenied/ });
  });

  it('fails if the server is silent or away', async (t) => {
    const { s3, store } = await setUp(t, { limits: { timeoutMs: 20, attemptsMax: 1 } });
    s3.inject('ListObjects', 'silence');
    await assert.rejects(store.list(''), { code: 'backup/store', message: /has not responded for 0.02 s/ });
    s3.stop();
    await assert.rejects((await openOnMock(t, s3)).list(''), { code: 'backup/store', message: /ECONNREFUSED/ });
  });

  it('fails when the store closes during the request or the delay after it', async (t) => {
    for (const outcome of ['silence', 'reset'] as const) {
      const { s3, store } = await setUp(t, { limits: { firstDelayMs: 1e6, timeoutMs: 1e6 } });
      s3.inject('ListObjects', () => {
        setTimeout(store.close, 10);
        return outcome;
      });
      await assert.rejects(store.list(''), /is closed/);
    }
  });

  it('does not take the response of another kind of server for a success', async (t) => {
    const { s3, store } = await setUp(t, { limits: { attemptsMax: 1 } });
    for (const operation of ['ListObjects', 'PutObject', 'GetObject']) s3.inject(operation, { body: '<html></html>' });
    for (const call of [() => store.list(''), () => store.write('a', small), () => readAll(store, 'a')]) {
      await assert.rejects(call, { code: 'backup/store', message: /address of the S3 API/ });
    }
    s3.inject('ListObjects', { body: Buffer.alloc(9 * 1024 * 1024) });
    await assert.rejects(store.list(''), /is larger than/);
  });

  it('tells a missing file from a missing bucket and from the 404 of a proxy', async (t) => {
    const { s3, store } = await setUp(t);
    await assert.rejects(readAll(await openOnMock(t, s3, { target: 's3://other' }), 'a'), { code: 'backup/target' });
    s3.inject('GetObject', { status: 404 });
    await assert.rejects(readAll(store, 'large'), { code: 'backup/store' });
  });

  it('follows the server to the region of the bucket', async (t) => {
    const { s3, store } = await setUp(t);
    s3.inject('ListObjects', {
      ...errorReply(301, 'PermanentRedirect'),
      headers: { 'x-amz-bucket-region': 'eu-west-1' },
    });
    s3.inject('ListObjects', { status: 400, body: tag('Error', tag('Region', 'garage')) });
    await store.list('');
    await store.list('');
    const regions = s3.requests.map(({ headers }) => headers.authorization?.split('/')[2]);
    assert.deepEqual(regions, ['us-east-1', 'eu-west-1', 'garage', 'garage']);
  });

  it('says how wrong the clock is', async (t) => {
    const { s3, store } = await setUp(t);
    const date = new Date(Date.now() - 3_650_000).toUTCString();
    s3.inject('ListObjects', { ...errorReply(403, 'RequestTimeTooSkewed'), headers: { date } });
    await assert.rejects(store.list(''), /clock of this machine is 36\d\d s ahead of/);
  });

  it('repeats neither credentials nor control characters of an error response', async (t) => {
    const { s3, store } = await setUp(t, { env: { AWS_SESSION_TOKEN: 'the+token' } });
    s3.inject('ListObjects', errorReply(400, 'InvalidToken', 'the-key-id the/secret the+token the%2Btoken \x1b[2J'));
    const error = await store.list('').then(String, inspect);
    assert.match(error, /: \*\*\* \*\*\* \*\*\* \*\*\* \\x1b/);
    assert.doesNotMatch(error, /the-key|the.secret|the.token/);
  });
});

describe('a response of S3', () => {
  it('is read by its fields, whatever the name of its root element is', async (t) => {
    const { s3, store } = await setUp(t, { limits: { attemptsMax: 1, patientAttemptsMax: 1 } });
    const renamed: Fault = (serve) => {
      const body = String(serve().body).replace(/(<\/?)\w+Result\b/g, '$1s3:Other');
      return { body: body.replace('<s3:Other></', `<s3:Other>${tag('ETag', 'e')}</`) };
    };
    const listings = ['ListObjects', 'ListMultipartUploads', 'ListParts'];
    for (const operation of [...listings, 'CreateMultipartUpload', 'CompleteMultipartUpload'])
      s3.inject(operation, renamed, 2);
    await store.write('a', large);
    assert.deepEqual([s3.files.get('a'), s3.requestsOf('HeadObject')], [large, []]);
    assert.equal((await store.list('')).files.length, 2);
    assert.deepEqual(await store.list('empty'), { files: [], folders: [] });
    s3.uploads.set('old', { key: 'b', initiatedMs: 1, parts: new Map() });
    await store.removeUnfinished(() => true);
    assert.equal(s3.uploads.size, 0);
  });

  it('may have a byte order mark, a declaration, comments and CDATA', async (t) => {
    const { s3, store } = await setUp(t, { limits: { attemptsMax: 1 } });
    const file = (key: string) => tag('Contents', tag('Key', key), '<Size>1</Size >');
    const content = `<!-- ${file('no')} -->${file('<![CDATA[<Error/>&amp;]]>')}`;
    s3.inject('ListObjects', {
      body: `\ufeff<?xml version="1.0"?>\n<ListBucketResult>${content}</ListBucketResult >\n`,
    });
    s3.inject('ListObjects', { body: '<ListBucketResult xmlns="http://s3.test/" />' });
    assert.deepEqual((await store.list('')).files, [{ name: '<Error/>&amp;', bytes: 1 }]);
    assert.deepEqual((await store.list('')).files, []);
  });

  it('is no empty listing if it is a page of a proxy, another document or a part of a listing', async (t) => {
    const { s3, store } = await setUp(t, { limits: { attemptsMax: 1 } });
    const field = tag('IsTruncated', false);
    for (const body of [
      '',
      'OK',
      '{}',
      '<!DOCTYPE html>\n<html lang="en"><body><h1>Sign in</h1></body></html>',
      `<?xml version="1.0"?><HTML><pre>${tag('ListBucketResult', field)}</pre></HTML>`,
      '<h1>Blocked</h1>',
      tag('ListAllMyBucketsResult', tag('Buckets', tag('Bucket', tag('Name', 'bucket'))), tag('Prefix')),
      '<s3:ListBucketResult><s3:Contents><s3:Key>a</s3:Key></s3:Contents></s3:ListBucketResult>',
      `<ListBucketResult>${field}`,
      `<ListBucketResult>${field}<!-- </ListBucketResult>`,
    ]) {
      s3.inject('ListObjects', { body });
      await assert.rejects(store.list(''), { code: 'backup/store', message: /address of the S3 API/ }, body);
    }
  });

  it('is an error if it has an error inside, although its status is 200', async (t) => {
    const { s3, store } = await setUp(t);
    const fields = tag('Code', 'AccessDenied') + tag('Message', 'no') + tag('ETag', 'e') + tag('IsTruncated', false);
    for (const body of [tag('Error', fields), tag('Response', tag('Error', fields)), tag('Failure', fields)]) {
      for (const operation of ['ListObjects', 'CompleteMultipartUpload']) s3.inject(operation, { body });
      await assert.rejects(store.list(''), /AccessDenied/);
      await assert.rejects(store.write('a', large), /AccessDenied/);
    }
  });
});

describe('a listing of S3', () => {
  it('reads keys with and without URL encoding, and omits the marker of a folder', async (t) => {
    const { s3, store } = await setUp(t, { target: 's3://bucket/a+b &c' });
    for (const name of ['', 'x +%41<', 'ü &/y']) s3.files.set(`a+b &c/${name}`, small);
    s3.pageSize = 1;
    for (const encodesKeys of [true, false]) {
      s3.encodesKeys = encodesKeys;
      assert.deepEqual(await store.list(''), { files: [{ name: 'x +%41<', bytes: 7 }], folders: ['ü &'] });
    }
  });

  it('continues after an empty page and repeats a page that breaks', async (t) => {
    const { s3, store } = await setUp(t);
    const body = tag('ListBucketResult', tag('IsTruncated', true), tag('NextContinuationToken', 'YQ=='));
    s3.inject('ListObjects', { body });
    s3.inject('ListObjects', cutAfter(70));
    assert.equal((await store.list('')).files.length, 1);
  });

  it('fails if the server does not advance', async (t) => {
    for (const token of ['', 'same']) {
      const { s3, store } = await setUp(t);
      const body = tag('ListBucketResult', tag('IsTruncated', true), tag('NextContinuationToken', token));
      s3.inject('ListObjects', { body }, 2);
      await assert.rejects(store.list(''), /does not continue/);
    }
  });
});

describe('a read from S3', () => {
  it('is repeated after any code with which AWS throttles', async (t) => {
    const { s3, store } = await setUp(t);
    s3.inject('GetObject', errorReply(400, 'ThrottlingException'));
    assert.deepEqual(await readAll(store, 'large'), large);
  });

  it('resumes as often as it advances', async (t) => {
    const { s3, store } = await setUp(t, shortTimeout);
    s3.inject('GetObject', cutAfter(100, 'silence'));
    s3.inject('GetObject', errorReply(503, 'SlowDown'), defaultS3Limits.attemptsMax);
    s3.inject('GetObject', cutAfter(100), defaultS3Limits.patientAttemptsMax + 1);
    assert.deepEqual(await readAll(store, 'large'), large);
    assert.match(s3.requests.at(-1)?.headers.range ?? '', /^bytes=\d+-$/);
  });

  it('fails if the body stays short, the file changes or the server ignores the range', async (t) => {
    const { s3, store } = await setUp(t);
    s3.inject('GetObject', cutAfter(0), defaultS3Limits.patientAttemptsMax);
    await assert.rejects(readAll(store, 'large'), { code: 'backup/store' });
    s3.inject('GetObject', cutAfter(100));
    s3.inject('GetObject', (serve) => ({ ...serve(), status: 200, body: large }));
    await assert.rejects(readAll(store, 'large'), /does not resume/);
    s3.inject('GetObject', cutAfter(100));
    s3.inject('GetObject', (serve) => s3.files.set('large', randomBytes(large.length)) && serve());
    await assert.rejects(readAll(store, 'large'), /PreconditionFailed/);
  });

  it('fails if the rest has another version or another position', async (t) => {
    const { s3, store } = await setUp(t);
    for (const [change, message] of [
      [{ etag: '"other"' }, /has changed during the read/],
      [{ 'content-range': `bytes 0-1/${large.length}` }, /does not resume/],
    ] as const) {
      s3.inject('GetObject', cutAfter(100));
      s3.inject('GetObject', (serve) => ({ ...serve(), headers: { ...serve().headers, ...change } }));
      await assert.rejects(readAll(store, 'large'), message);
    }
  });

  it('does not take a slow caller for a silent server', async (t) => {
    const { s3, store } = await setUp(t, { limits: { timeoutMs: 250, patientAttemptsMax: 1 } });
    s3.files.set('huge', Buffer.alloc(1_000_000));
    s3.inject('ListObjects', 'silence');
    const clock = await openOnMock(t, s3, { limits: { timeoutMs: 400, attemptsMax: 1 } });
    let bytes = 0;
    for await (const chunk of store.read('huge')) {
      // The caller pauses until a longer timeout has passed.
      if (bytes === 0) await assert.rejects(clock.list(''), /has not responded/);
      bytes += chunk.length;
    }
    assert.equal(bytes, 1_000_000);
  });
});

describe('a multipart upload', () => {
  it('has room for 100 GiB in parts that need little memory', () => {
    assert.ok(partsMax * defaultS3Limits.partBytes >= 100 * 2 ** 30);
    assert.ok(defaultS3Limits.partBytes <= 12 * 2 ** 20);
  });

  it('sends parts of one size, as R2 demands, and fails beyond the last part', async () => {
    const sizes = new Set<number | undefined>();
    // Ten thousand real requests would take too long.
    const client = double<S3Client>({
      signal: new AbortController().signal,
      limits: { partBytes: 2 },
      failure: (_: S3Request, error: Error) => error,
      async call({ method, body }: S3Request) {
        if (method === 'PUT') sizes.add(body?.length);
        return { headers: {}, xml: tag('UploadId', 'id') };
      },
    });
    await upload(client, 'a', new Uint8Array(partsMax * 2));
    assert.deepEqual([...sizes], [2]);
    await assert.rejects(upload(client, 'a', new Uint8Array(partsMax * 2 + 1)), /more than 10000 parts/);
  });

  it('sends no empty last part', async (t) => {
    const { s3, store } = await setUp(t);
    await store.write('one', inChunks(large.subarray(0, testPartBytes), 300));
    await store.write('two', inChunks(large.subarray(0, testPartBytes * 2), 300));
    const sizes = s3.requestsOf('UploadPart').map(({ body }) => body.length);
    assert.deepEqual(sizes, [testPartBytes, testPartBytes]);
  });

  it('stops reading its content while two parts are in flight', async (t) => {
    const { s3, store } = await setUp(t);
    const [bothArrived, released] = [new Deferred(), new Deferred()];
    const hold: Fault = (serve) => {
      if (s3.requestsOf('UploadPart').length === 2) bothArrived.resolve();
      return released.promise.then(serve);
    };
    s3.inject('UploadPart', hold, 2);
    let chunks = 0;
    async function* counted(): AsyncGenerator<Uint8Array> {
      for await (const chunk of inChunks(large, testPartBytes / 10)) {
        chunks++;
        yield chunk;
      }
    }
    const written = store.write('a', counted());
    await bothArrived.promise;
    assert.equal(chunks, 21);
    released.resolve();
    await written;
    assert.deepEqual(s3.files.get('a'), large);
  });

  it('survives an outage and an error inside a response with status 200', async (t) => {
    const { s3, store } = await setUp(t);
    s3.inject('UploadPart', 'reset', defaultS3Limits.patientAttemptsMax - 1);
    s3.inject('CompleteMultipartUpload', errorReply(200, 'InternalError'));
    s3.inject('CompleteMultipartUpload', { body: '   ' });
    await store.write('a', large);
    assert.deepEqual(s3.files.get('a'), large);
  });

  it('succeeds if only the response to its completion is lost', async (t) => {
    const { s3, store } = await setUp(t);
    s3.inject('CompleteMultipartUpload', cutAfter(2));
    await store.write('a', large);
    assert.deepEqual(s3.files.get('a'), large);
  });

  it('sends no part without the ID of the upload', async (t) => {
    const { s3, store } = await setUp(t);
    s3.inject('CreateMultipartUpload', { body: tag('InitiateMultipartUploadResult') });
    await assert.rejects(store.write('a', large), /has returned no upload ID/);
    assert.deepEqual(s3.requestsOf('UploadPart'), []);
  });

  it('is aborted if a part or the completion fails', async (t) => {
    for (const operation of ['UploadPart', 'CompleteMultipartUpload']) {
      const { s3, store } = await setUp(t);
      s3.inject(operation, errorReply(operation === 'UploadPart' ? 403 : 200, 'QuotaExceeded'));
      const content = inChunks(large, 100);
      await assert.rejects(store.write('a', content), { code: 'backup/store', message: /QuotaExceeded/ });
      assert.deepEqual([s3.uploads.size, s3.files.has('a'), (await content.next()).done], [0, false, true]);
    }
  });
});

describe('a removal from S3', () => {
  it('limits its requests and stops after a failure', async (t) => {
    const { s3, store } = await setUp(t);
    s3.inject('DeleteObject', errorReply(404, 'NoSuchKey'));
    await store.remove(['a']);
    s3.inject('DeleteObject', errorReply(403, 'AccessDenied'), 100);
    await assert.rejects(store.remove(Array(100).fill('a')), { code: 'backup/target' });
    assert.equal(s3.requests.length, 1 + defaultS3Limits.concurrentRemovesMax);
  });

  it('aborts only the uploads of accepted names whose newest part is old', async (t) => {
    const { s3, store } = await setUp(t, { target: 's3://bucket/a &b' });
    const add = (key: string, ...agesHours: number[]): void => {
      const [initiatedMs = 0, ...timesMs] = agesHours.map((hours) => Date.now() - hours * 3_600_000);
      const parts = new Map(timesMs.map((modifiedMs, index) => [index + 1, { body: small, modifiedMs }]));
      s3.uploads.set(`${s3.uploads.size}`, { key, initiatedMs, parts });
    };
    add('a &b/slow', 5, 4, 3, 0.5);
    add('a &b/new', 0.5);
    add('a &b/foreign', 5);
    add('a &b2/old', 5);
    add('a &b/old', 5, 4, 3, 2);
    add('a &b/old', 5);
    s3.pageSize = 2;
    await store.removeUnfinished((name) => name !== 'foreign');
    assert.deepEqual([...s3.uploads.keys()], ['0', '1', '2', '3']);
  });

  it('continues after an upload that has ended meanwhile, but not after another error', async (t) => {
    for (const [code, left] of [
      ['NoSuchUpload', ['a']],
      ['AccessDenied', ['a', 'b']],
    ] as const) {
      const { s3, store } = await setUp(t);
      for (const key of ['a', 'b']) s3.uploads.set(key, { key, initiatedMs: 1, parts: new Map() });
      s3.inject('ListParts', errorReply(403, code));
      await store.removeUnfinished(() => true);
      assert.deepEqual([...s3.uploads.keys()], left);
    }
  });

  it('leaves an upload without an ID, without an age or outside of the prefix', async (t) => {
    const { s3, store } = await setUp(t, { target: 's3://bucket/own' });
    const old = tag('Initiated', '2001-01-01T00:00:00Z');
    const uploads = [
      ['own/a', '', old],
      ['own/b', 'ageless', ''],
      ['other/c', 'foreign', old],
      ['own/d', 'old', old],
    ].map(([key = '', id = '', time = '']) => tag('Upload', tag('Key', key), tag('UploadId', id), time));
    s3.inject('ListMultipartUploads', { body: tag('ListMultipartUploadsResult', ...uploads) });
    s3.inject('ListParts', { body: tag('ListPartsResult') }, uploads.length);
    await store.removeUnfinished(() => true);
    const idsOf = (operation: string) => s3.requestsOf(operation).map(({ query }) => query.get('uploadId'));
    assert.deepEqual([idsOf('ListParts'), idsOf('AbortMultipartUpload')], [['ageless', 'old'], ['old']]);
  });

  it('takes NoSuchUpload for an empty list of uploads, as rclone means it', async (t) => {
    const { s3, store } = await setUp(t);
    s3.inject('ListMultipartUploads', errorReply(404, 'NoSuchUpload'));
    await store.removeUnfinished(() => true);
  });

  it('warns once if it may not list uploads', async (t) => {
    const warn = t.mock.fn();
    const { s3, store } = await setUp(t, { logger: { ...silentLogger, warn } });
    s3.inject('ListMultipartUploads', errorReply(403, 'AccessDenied'), 2);
    await store.removeUnfinished(() => true);
    await store.removeUnfinished(() => true);
    assert.equal(warn.mock.callCount(), 1);
  });
});
