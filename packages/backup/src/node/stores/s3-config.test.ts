import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { bucketUrl, isRegion, readS3Config } from './s3-config.ts';

test('variables and the profile choose the URL of a bucket, with a warning if a setting has no effect', async () => {
  const endpoint_url = 'http://all.test';
  const [dualStack, dualStackOfS3] = ['AWS_USE_DUALSTACK_ENDPOINT', 's3.use_dualstack_endpoint'];
  const [ignore, aws] = ['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS', 'https://b.s3.us-east-1.amazonaws.com/'];
  for (const [env, values, url, warnings] of [
    [{}, {}, 'https://b.s3.us-east-1.amazonaws.com/', 0],
    [{}, { 's3.addressing_style': 'path' }, 'https://s3.us-east-1.amazonaws.com/b/', 0],
    [{}, { [dualStackOfS3]: 'True' }, 'https://b.s3.dualstack.us-east-1.amazonaws.com/', 0],
    [{ [dualStack]: 'false' }, { [dualStackOfS3]: 'true' }, 'https://b.s3.us-east-1.amazonaws.com/', 0],
    [{ AWS_DEFAULT_REGION: 'fips-us-west-2' }, {}, 'https://b.s3-fips.us-west-2.amazonaws.com/', 0],
    [{ AWS_REGION: 'fips-us-west-2' }, { endpoint_url }, 'http://all.test/b/', 0],
    [{}, { endpoint_url, 's3.endpoint_url': 'http://s3.test' }, 'http://s3.test/b/', 0],
    [{ AWS_ENDPOINT_URL: 'http://env.test' }, { 's3.endpoint_url': 'http://s3.test' }, 'http://env.test/b/', 0],
    [{ [ignore]: 'true', AWS_ENDPOINT_URL_S3: 'http://env.test' }, { endpoint_url }, aws, 0],
    [{ AWS_ENDPOINT_URL: 'http://env.test' }, { ignore_configured_endpoint_urls: 'True' }, aws, 0],
    [{ [ignore]: 'false' }, { endpoint_url, ignore_configured_endpoint_urls: 'true' }, 'http://all.test/b/', 0],
    [{ [ignore]: '' }, { endpoint_url }, 'http://all.test/b/', 0],
    [{ AWS_USE_FIPS_ENDPOINT: 'true' }, { endpoint_url }, 'http://all.test/b/', 1],
    [{ [dualStack]: 'true' }, { endpoint_url }, 'http://all.test/b/', 1],
    [{}, { endpoint_url, [dualStackOfS3]: 'true' }, 'http://all.test/b/', 1],
  ] as const) {
    let count = 0;
    const profile = { name: 'default', credentialsFile: '', values: new Map<string, string>(Object.entries(values)) };
    const config = await readS3Config(env, profile, { ...silentLogger, warn: () => void count++ });
    assert.deepEqual([bucketUrl(config, 'b').href, count], [url, warnings], JSON.stringify([env, values]));
  }
});

test('a region must fit into one label of a host name', () => {
  assert.deepEqual(['a'.repeat(63), 'a'.repeat(64), '', 'a.b'].map(isRegion), [true, false, false, false]);
});
