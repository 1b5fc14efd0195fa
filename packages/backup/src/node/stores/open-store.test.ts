import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { describe, it } from 'node:test';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import { silentLogger } from '@quorate/base';
import { openStore } from './open-store.ts';
import { parseTarget } from './parse-target.ts';
import { startMock, temporaryDirectory } from './testing/fixtures.ts';

const settings = { env: { AWS_EC2_METADATA_DISABLED: 'true' }, logger: silentLogger };

describe('openStore', () => {
  it('accepts the forms of a directory and creates nothing', async (t) => {
    const directory = path.join(temporaryDirectory(t), 'a b#ü');
    for (const target of [directory, `${directory}/`, path.relative('.', directory), pathToFileURL(directory).href]) {
      assert.equal((await openStore(target, settings)).location, directory);
    }
    assert.equal(fs.existsSync(directory), false);
    assert.deepEqual(parseTarget('~/a'), { kind: 'directory', directory: `${os.homedir()}/a` });
    for (const target of ['C:\\backups', 'c:/backups', 'c://backups', '~a', 'file:a', 'backup-12:30']) {
      assert.deepEqual(parseTarget(target), { kind: 'directory', directory: target });
    }
  });

  it('accepts the forms of a bucket and opens no connection', async (t) => {
    const s3 = await startMock(t);
    for (const [target, location] of [
      ['s3://bucket', 's3://bucket'],
      ['S3://bucket/', 's3://bucket'],
      ['s3://my.bucket//a b//ü+%20@x:y/', 's3://my.bucket/a b/ü+%20@x:y'],
    ] as const) {
      assert.equal((await openStore(target, { ...settings, env: s3.env })).location, location, target);
    }
    assert.equal(s3.connections, 0);
  });

  it('names the cause of a wrong target and repeats no password', async () => {
    for (const [target, message] of [
      ['', /is empty/],
      ['/backups\n', /line break/],
      ['gs://bucket', /scheme "gs"/],
      ['https://user:hunter2@host/bucket', /AWS_ENDPOINT_URL/],
      ['s3://', /no bucket/],
      ['s3:/bucket', /two slashes/],
      ['s3://host:9000/bucket', /AWS_ENDPOINT_URL/],
      ['s3://bucket/a/../b', /"\.\."/],
      ['s3://user:hunter2@bucket', /must not contain credentials/],
      ['s3://user:hunter2/more@bucket', /must not contain credentials/],
      ['s3:bucket', /two slashes/],
      ['s3://bucket/./b', /"\."/],
      ['file:///a%2Fb', /not a URL of the form file:/],
      ['file://user:hunter2@host/a', /must not contain credentials/],
    ] as const) {
      const opened = openStore(target, settings);
      await assert.rejects(opened, { code: 'backup/target', message }, target);
      assert.doesNotMatch(await opened.then(String, inspect), /hunter2/);
    }
  });
});
