import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { Deferred, type LogFields, type Logger } from '@quorate/base';
import { parseTarget } from './parse-target.ts';
import { openOnMock, readAll, startMock, testPartBytes } from './testing/fixtures.ts';
import { errorReply, type Fault, tag } from './testing/mock-s3.ts';

const small = Buffer.from('content');
const large = Buffer.alloc(testPartBytes * 1.5);
const denied = errorReply(403, 'AccessDenied', 'Access Denied');
const withHeaders =
  (headers: Record<string, string>): Fault =>
  (serve) => {
    const reply = serve();
    return { ...reply, headers: { ...reply.headers, ...headers } };
  };

describe('a versioned bucket', { timeout: 30_000 }, () => {
  const versionId = withHeaders({ 'x-amz-version-id': 'v1' });
  const marker = withHeaders({ 'x-amz-version-id': 'null', 'x-amz-delete-marker': 'true' });
  const enabled = { body: tag('VersioningConfiguration', tag('Status', 'Enabled')) };

  /** `verdict` resolves with the first line of the log. */
  async function setUp(t: TestContext) {
    const s3 = await startMock(t);
    const lines: { level: string; message: string; fields: LogFields | undefined }[] = [];
    const logged = new Deferred();
    const log = (level: string) => (message: string, fields?: LogFields) => {
      lines.push({ level, message, fields });
      logged.resolve();
    };
    const logger: Logger = { debug: log('debug'), info: log('info'), warn: log('warn'), error: log('error') };
    const store = await openOnMock(t, s3, { target: 's3://bucket/etcd/a', logger });
    return { s3, store, lines, verdict: logged.promise.then(() => lines[0] ?? assert.fail()) };
  }

  it('causes one warning with the rule that it needs', async (t) => {
    const { s3, store, lines, verdict } = await setUp(t);
    s3.inject('PutObject', versionId, 3);
    s3.inject('DeleteObject', marker, 2);
    s3.inject('GetBucketVersioning', enabled);
    await Promise.all([store.write('a', small), store.write('b', small)]);
    assert.match((await verdict).message, /versioned.*add this lifecycle rule/);
    assert.deepEqual((await verdict).fields?.['lifecycle-rule'], {
      ID: 'quorate-backup etcd/a/',
      Status: 'Enabled',
      Filter: { Prefix: 'etcd/a/' },
      NoncurrentVersionExpiration: { NoncurrentDays: 1 },
      Expiration: { ExpiredObjectDeleteMarker: true },
      AbortIncompleteMultipartUpload: { DaysAfterInitiation: 7 },
    });
    await store.remove(['a', 'b']);
    await store.write('c', small);
    const checks = s3.requests.filter(({ operation }) => operation.startsWith('GetBucket'));
    // The checks go to the bucket, and not to the prefix.
    assert.deepEqual([lines.map(({ level }) => level), checks.map(({ key }) => key)], [['warn'], ['', '']]);
  });

  it('is detected without permissions, by a write or, if it is suspended, by a removal', async (t) => {
    for (const operation of ['PutObject', 'CompleteMultipartUpload', 'DeleteObject']) {
      const { s3, store, verdict } = await setUp(t);
      s3.inject(operation, operation === 'DeleteObject' ? marker : versionId);
      for (const check of ['GetBucketVersioning', 'GetBucketLifecycle']) s3.inject(check, denied);
      await Promise.all([store.write('a', small), store.write('b', large), store.remove(['c'])]);
      assert.match((await verdict).message, /versioned.*unless it has this lifecycle rule/);
    }
  });

  it('causes a warning only if its rules leave versions or delete markers', async (t) => {
    const days = tag('NoncurrentDays', 30);
    const versions = tag('NoncurrentVersionExpiration', days);
    const markers = tag('Expiration', tag('ExpiredObjectDeleteMarker', true));
    const rule = (filter: string, actions = versions + markers, status = 'Enabled') =>
      tag('Rule', filter, tag('Status', status), actions);
    const below = (prefix: string) => tag('Filter', tag('Prefix', prefix));
    for (const [level, rules] of [
      ['info', rule(below('etcd/a/'))],
      ['info', rule('<Filter/>', versions) + rule(tag('Prefix', 'et'), markers)],
      ['info', rule(below(''), versions + tag('Expiration', tag('Days', 90)))],
      ['warn', rule(below('etcd/a/b'))],
      ['warn', rule(below(''), versions + markers, 'Disabled')],
      ['warn', rule(below(''), versions)],
      ['warn', rule(below(''), markers)],
      ['warn', rule(tag('Filter', tag('And', tag('Prefix'), tag('Tag', tag('Key', 'a')))))],
      ['warn', rule(tag('Filter', tag('ObjectSizeGreaterThan', 1000)))],
      ['warn', rule('', tag('NoncurrentVersionExpiration', days, tag('NewerNoncurrentVersions', 1)) + markers)],
    ] as const) {
      const { s3, store, verdict } = await setUp(t);
      s3.inject('DeleteObject', marker);
      s3.inject('GetBucketLifecycle', { body: tag('LifecycleConfiguration', rules) });
      await store.remove(['a']);
      assert.equal((await verdict).level, level, rules);
    }
  });

  it('is not assumed of a server that only returns IDs of versions', async (t) => {
    for (const reply of [{ body: '<VersioningConfiguration/>' }, errorReply(501, 'NotImplemented'), denied]) {
      const { s3, store, verdict } = await setUp(t);
      s3.inject('PutObject', withHeaders({ 'x-amz-version-id': 'v1', server: reply === denied ? 'cloudflare' : 's3' }));
      s3.inject('GetBucketVersioning', reply);
      await store.write('a', small);
      assert.equal((await verdict).level, 'debug');
    }
  });

  it('needs no further request for a restore', async (t) => {
    const { s3, store } = await setUp(t);
    s3.files.set('etcd/a/file', small);
    s3.inject('GetObject', versionId);
    await readAll(store, 'file');
    await store.list('');
    const operations = s3.requests.map(({ operation }) => operation);
    assert.deepEqual(operations, ['GetObject', 'ListObjects']);
  });
});

describe('server-side encryption', () => {
  const header = 'x-amz-server-side-encryption';
  const key = 'arn:aws:kms:eu-west-1:1:key/a-b';

  it('is requested with signed headers by the requests that create a file, and by no others', async (t) => {
    const keyHeader = { [`${header}-aws-kms-key-id`]: key };
    for (const [query, expected] of [
      ['sse=AES256', { [header]: 'AES256' }],
      [`sse-kms-key-id=${encodeURIComponent(key)}&sse=aws:kms:dsse`, { [header]: 'aws:kms:dsse', ...keyHeader }],
      [
        `sse=aws:kms&sse-bucket-key=true&sse-kms-key-id=${key}`,
        { [header]: 'aws:kms', [`${header}-bucket-key-enabled`]: 'true', ...keyHeader },
      ],
    ] as const) {
      const s3 = await startMock(t);
      const store = await openOnMock(t, s3, { target: `s3://bucket/a?${query}` });
      await Promise.all([store.write('small', small), store.write('large', large)]);
      await Promise.all([store.list(''), readAll(store, 'small'), store.remove(['large'])]);
      assert.deepEqual([store.location, [...s3.files.keys()]], ['s3://bucket/a', ['a/small']]);
      for (const { operation, headers } of s3.requests) {
        const sent = Object.entries(headers).filter(([name]) => name.startsWith(header));
        const creates = ['PutObject', 'CreateMultipartUpload'].includes(operation);
        assert.deepEqual(Object.fromEntries(sent), creates ? expected : {}, operation);
        for (const [name] of sent) assert.match(headers.authorization ?? '', new RegExp(`;${name}[;,]`));
      }
    }
  });

  it('refuses wrong parameters and repeats no value', () => {
    for (const [query, message] of [
      ['region=hunter2', /unknown parameter "region".*end the target with a slash/],
      ['sse=aws:kms&key=alias/hunter2', /unknown parameter "key"/],
      ['a=b&sse-kms-key-id=alias/hunter2', /unknown parameter "a"/],
      ['SSE=AES256', /unknown parameter "SSE"/],
      ['sse', /must be AES256/],
      ['sse=AES256/', /must be AES256/],
      ['sse=AES256&sse=AES256', /twice/],
      ['sse-kms-key-id=hunter2', /needs sse=aws:kms or/],
      ['sse=aws:kms&sse-kms-key-id=hunter2%0A', /must be the ID/],
      ['sse=aws:kms:dsse&sse-bucket-key=true', /needs sse=aws:kms$/],
    ] as const) {
      for (const expected of [{ code: 'backup/target', message }, { message: /^(?!.*hunter2)/ }])
        assert.throws(() => parseTarget(`s3://bucket/a?${query}`), expected, query);
    }
  });

  it('leaves other question marks in the prefix', async (t) => {
    const s3 = await startMock(t);
    for (const path of ['why?', 'a?b', 'a?b=c/', 'a?b=c/d', 'a=b&sse=c', 'a?ssel']) {
      const { location } = await openOnMock(t, s3, { target: `s3://bucket/${path}` });
      assert.equal(location, `s3://bucket/${path.replace(/\/$/, '')}`);
    }
    assert.equal((await openOnMock(t, s3, { target: 's3://bucket?sse=AES256' })).location, 's3://bucket');
  });

  it('is suggested when a write is denied', async (t) => {
    const s3 = await startMock(t);
    for (const operation of ['PutObject', 'CreateMultipartUpload', 'UploadPart', 'GetObject'])
      s3.inject(operation, denied);
    const store = await openOnMock(t, s3);
    for (const content of [small, large]) await assert.rejects(store.write('a', content), /add \?sse=AES256/);
    await assert.rejects(readAll(store, 'a'), /Access Denied$/);
    const withKms = await openOnMock(t, s3, { target: 's3://bucket?sse=aws:kms' });
    await assert.rejects(withKms.write('a', large), /accepts sse=aws:kms, .*kms:Decrypt/);
  });
});

describe('an archived file', () => {
  async function setUp(t: TestContext) {
    const s3 = await startMock(t);
    const store = await openOnMock(t, s3);
    const add = (name: string, storageClass: string, restore: { isRestoring?: boolean } = {}): void => {
      s3.files.set(name, small);
      s3.storage.set(name, { storageClass, ...restore });
    };
    const listArchived = async () => (await store.list('')).files.flatMap((file) => (file.isArchived ? file.name : []));
    return { s3, store, add, listArchived };
  }

  it('is marked in a listing until its restored copy is available', async (t) => {
    const { s3, add, listArchived } = await setUp(t);
    for (const name of ['STANDARD', 'GLACIER_IR', 'INTELLIGENT_TIERING']) add(name, name);
    assert.deepEqual([await listArchived(), s3.requests.length], [[], 1]);
    for (const name of ['GLACIER', 'DEEP_ARCHIVE']) add(name, name);
    add('restored', 'GLACIER', { isRestoring: false });
    add('restoring', 'GLACIER', { isRestoring: true });
    for (const requests of [3, 4]) {
      assert.deepEqual(await listArchived(), ['DEEP_ARCHIVE', 'GLACIER', 'restoring']);
      assert.equal(s3.requests.length, requests);
    }
  });

  it('is marked on a server that rejects the question for restored copies', async (t) => {
    const { s3, add, listArchived } = await setUp(t);
    add('a', 'GLACIER');
    s3.inject('ListObjects', (serve) => serve());
    s3.inject('ListObjects', errorReply(501, 'NotImplemented'));
    assert.deepEqual([await listArchived(), await listArchived(), s3.requests.length], [['a'], ['a'], 3]);
  });

  it('fails a read with the command that gets it back', async (t) => {
    const { s3, store } = await setUp(t);
    for (const [name, details, ending] of [
      ['a/b', tag('StorageClass', 'GLACIER'), 'a/b --restore-request Days=7'],
      ['a b', tag('AccessTier', 'ARCHIVE_ACCESS'), "'a b' --restore-request '{}'"],
    ] as const) {
      s3.inject('GetObject', { status: 403, body: tag('Error', tag('Code', 'InvalidObjectState'), details) });
      const advice = `is archived: run \`aws s3api restore-object --bucket bucket --key ${ending}\``;
      await assert.rejects(readAll(store, name), (error: Error) => error.message.includes(advice));
    }
  });
});
