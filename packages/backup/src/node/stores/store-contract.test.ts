import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { after, before, describe, it, type TestContext } from 'node:test';
import { silentLogger } from '@quorate/base';
import type { BackupStore } from '../../backup-store.ts';
import { type Rclone, startRclone } from '../../testing/rclone.ts';
import { type Seaweed, startSeaweed } from '../../testing/seaweedfs.ts';
import { openStore } from './open-store.ts';
import { defaultS3Limits } from './s3-limits.ts';
import {
  inChunks,
  openOnMock,
  pausedContent,
  readAll,
  startMock,
  temporaryDirectory,
  testPartBytes,
} from './testing/fixtures.ts';

const oddPrefix = "a b+ü/&<x>%41'(*)";
const small = Buffer.from('content');

interface Subject {
  open(t: TestContext): Promise<BackupStore>;
  /** Needs several chunks or parts. */
  readonly largeBytes: number;
  /** Needs several pages. */
  readonly manyFiles: number;
  /** SeaweedFS has real folders and removes the empty ones minutes later. */
  readonly keepsEmptyFolders?: boolean;
}

function testReadsAndWrites({ open, largeBytes }: Subject): void {
  it('returns what was written, from bytes and from streams of any length', async (t) => {
    const store = await open(t);
    for (const bytes of [0, 1, largeBytes]) {
      const content = randomBytes(bytes);
      await store.write(`a/${bytes}.bytes`, content);
      await store.write(`a/${bytes}.stream`, inChunks(content, Math.ceil(largeBytes / 7)));
      for (const kind of ['bytes', 'stream']) assert.ok(content.equals(await readAll(store, `a/${bytes}.${kind}`)));
    }
  });

  it('accepts two writes of one name at the same time', async (t) => {
    const store = await open(t);
    await Promise.all([store.write('a/same', small), store.write('a/same', small)]);
    assert.deepEqual(await readAll(store, 'a/same'), small);
  });

  it('names a missing file', async (t) => {
    await assert.rejects(readAll(await open(t), 'a/missing'), { code: 'backup/not-found', message: /missing/ });
  });

  it('throws the error of the content and leaves nothing', async (t) => {
    const store = await open(t);
    const failure = new Error('the snapshot broke');
    async function* broken(bytes: number): AsyncGenerator<Uint8Array> {
      yield new Uint8Array(bytes);
      throw failure;
    }
    for (const bytes of [1, largeBytes]) await assert.rejects(store.write('a/b', broken(bytes)), (e) => e === failure);
    assert.deepEqual(await store.list(''), { files: [], folders: [] });
  });

  it('neither lists nor disturbs a running write', async (t) => {
    const store = await open(t);
    const { content, paused, resume } = pausedContent(new Uint8Array(largeBytes));
    const written = store.write('a/b', content);
    await paused;
    assert.deepEqual((await store.list('a')).files, []);
    await store.removeUnfinished(() => true);
    resume();
    await written;
    assert.deepEqual((await store.list('a')).files, [{ name: 'a/b', bytes: largeBytes }]);
  });

  it('fails running and later calls when it is closed', async (t) => {
    const store = await open(t);
    const closed = { code: 'backup/store', message: /is closed/ };
    const { content, paused } = pausedContent(small);
    const written = store.write('a', content);
    await paused;
    store.close();
    await assert.rejects(written, closed);
    await assert.rejects(store.write('a', small), closed);
    await assert.rejects(store.list(''), closed);
    await assert.rejects(readAll(store, 'a'), closed);
    await assert.rejects(store.remove(['a']), closed);
    const unfinished = store.removeUnfinished(() => true);
    await assert.rejects(unfinished, closed);
  });
}

function testListings({ open, manyFiles, keepsEmptyFolders }: Subject): void {
  it('lists the paths of the files and the names of the folders that lie directly in a folder', async (t) => {
    const store = await open(t);
    for (const name of ['top', 'a/file', 'a/b/c/deep', 'ab/other']) await store.write(name, small);
    assert.deepEqual(await store.list('a'), { files: [{ name: 'a/file', bytes: 7 }], folders: ['b'] });
    assert.deepEqual(await store.list('a/'), await store.list('a'));
    const { files, folders } = await store.list('');
    assert.deepEqual([files, folders.sort()], [[{ name: 'top', bytes: 7 }], ['a', 'ab']]);
    assert.deepEqual(await store.list('missing'), { files: [], folders: [] });
  });

  it('lists and removes many files, and ignores missing ones', async (t) => {
    const store = await open(t);
    const names = Array.from({ length: manyFiles }, (_, index) => `a/b/${index}`).sort();
    for (let start = 0; start < manyFiles; start += 20) {
      await Promise.all(names.slice(start, start + 20).map((name) => store.write(name, small)));
    }
    await store.write('kept/file', small);
    assert.deepEqual((await store.list('a/b')).files.map(({ name }) => name).sort(), names);
    await store.remove(['missing/file', ...names]);
    assert.deepEqual((await store.list('a/b')).files, []);
    assert.deepEqual(await readAll(store, 'kept/file'), small);
    if (keepsEmptyFolders !== true) assert.deepEqual((await store.list('')).folders, ['kept']);
  });
}

function testContract(subject: Subject): void {
  testReadsAndWrites(subject);
  testListings(subject);
}

describe('a directory store', () => {
  testContract({
    open: (t) => openStore(path.join(temporaryDirectory(t), 'new', 'a b+ü'), { env: {}, logger: silentLogger }),
    largeBytes: 600_000,
    manyFiles: 25,
  });
});

describe('an S3 store on a mock', () => {
  testContract({
    async open(t) {
      const s3 = await startMock(t);
      s3.pageSize = 10;
      return openOnMock(t, s3, { target: `s3://bucket/${oddPrefix}` });
    },
    largeBytes: testPartBytes * 3.5,
    manyFiles: 25,
  });
});

const program = process.env.SEAWEEDFS ?? '';

describe('an S3 store on SeaweedFS', { skip: program === '' && 'SEAWEEDFS does not name the weed program' }, () => {
  let server: Seaweed;
  let prefixes = 0;
  before(async () => {
    server = await startSeaweed(program);
  });
  after(() => server?.stop());

  async function open(t: TestContext, env = {}, target = `${server.target}/${++prefixes}/${oddPrefix}`) {
    const store = await openStore(target, { env: { ...server.env, ...env }, logger: silentLogger });
    t.after(() => store.close());
    return store;
  }

  testContract({ open, largeBytes: defaultS3Limits.partBytes * 2.5, manyFiles: 1100, keepsEmptyFolders: true });

  it('reports wrong keys and a missing bucket as wrong settings', async (t) => {
    const wrongSecret = await open(t, { AWS_SECRET_ACCESS_KEY: 'wrong' });
    await assert.rejects(wrongSecret.list(''), { code: 'backup/target', message: /secret access key is wrong/ });
    const wrongId = await open(t, { AWS_ACCESS_KEY_ID: 'wrong' });
    await assert.rejects(wrongId.write('a', small), { code: 'backup/target', message: /InvalidAccessKeyId/ });
    const noBucket = await open(t, {}, 's3://missing');
    await assert.rejects(noBucket.list(''), { code: 'backup/target', message: /bucket does not exist/ });
  });
});

const rclone = process.env.RCLONE ?? '';

describe('an S3 store on rclone', { skip: rclone === '' && 'RCLONE does not name the rclone program' }, () => {
  let server: Rclone;
  let prefixes = 0;
  before(async () => {
    server = await startRclone(rclone);
  });
  after(() => server?.stop());

  async function open(t: TestContext) {
    const target = `${server.target}/${++prefixes}/${oddPrefix}`;
    const store = await openStore(target, { env: server.env, logger: silentLogger });
    t.after(() => store.close());
    return store;
  }

  testContract({ open, largeBytes: defaultS3Limits.partBytes * 2.5, manyFiles: 1100 });
});
