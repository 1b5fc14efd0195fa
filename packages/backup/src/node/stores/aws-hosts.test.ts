import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { hostVariables } from './aws-hosts.ts';
import { type Env, readProfile } from './aws-profile.ts';
import { bucketUrl, readS3Config } from './s3-config.ts';
import { fileWith, openOnMock, startMock } from './testing/fixtures.ts';

const fips = { AWS_USE_FIPS_ENDPOINT: 'true' };
const dualStack = { AWS_USE_DUALSTACK_ENDPOINT: 'true' };

/** Returns the host and the region of the signature. It sends no request. */
async function hostOf(t: TestContext, AWS_REGION: string, more: Env = {}, profile = '', logger = silentLogger) {
  const files = { AWS_CONFIG_FILE: fileWith(t, `[default]\n${profile}`), AWS_SHARED_CREDENTIALS_FILE: fileWith(t, '') };
  const env = { ...files, AWS_REGION, ...more };
  const config = await readS3Config(env, await readProfile(env), logger);
  return `${bucketUrl(config, 'b').host} ${config.region}`;
}

test('the host of S3 is in the domain of the partition, also for a region that the table lacks', async (t) => {
  for (const [region, domain] of [
    ['eusc-de-east-1', 'amazonaws.eu'],
    ['eusc-de-west-9', 'amazonaws.eu'],
    ['cn-northwest-1', 'amazonaws.com.cn'],
    ['us-gov-west-1', 'amazonaws.com'],
    ['us-iso-east-1', 'c2s.ic.gov'],
    ['us-isob-east-1', 'sc2s.sgov.gov'],
    ['unknown', 'amazonaws.com'],
  ] as const) {
    assert.equal(await hostOf(t, region), `b.s3.${region}.${domain} ${region}`, region);
  }
});

test('the variables and the profile choose the FIPS and dual-stack hosts of S3', async (t) => {
  const nested = (value: boolean) => `s3 =\n  use_dualstack_endpoint = ${value}`;
  for (const [name, env, profile, service] of [
    ['the FIPS variable', fips, '', 's3-fips'],
    ['the dual-stack variable', dualStack, '', 's3.dualstack'],
    [
      'both variables, one in upper case with a line break',
      { ...dualStack, AWS_USE_FIPS_ENDPOINT: 'TRUE\n' },
      '',
      's3-fips.dualstack',
    ],
    [
      'both settings in the profile',
      {},
      'use_fips_endpoint = True\nuse_dualstack_endpoint = true',
      's3-fips.dualstack',
    ],
    ['a variable overrides the profile', { AWS_USE_FIPS_ENDPOINT: 'false' }, 'use_fips_endpoint = true', 's3'],
    ['dual-stack in the s3 section', {}, nested(true), 's3.dualstack'],
    ['the s3 section overrides the profile', {}, `use_dualstack_endpoint = true\n${nested(false)}`, 's3'],
    ['a variable overrides the s3 section', dualStack, nested(false), 's3.dualstack'],
  ] as const) {
    assert.equal(await hostOf(t, 'us-east-2', env, profile), `b.${service}.us-east-2.amazonaws.com us-east-2`, name);
  }
  assert.equal(await hostOf(t, 'cn-north-1', dualStack), 'b.s3.dualstack.cn-north-1.amazonaws.com.cn cn-north-1');
  await assert.rejects(hostOf(t, 'cn-north-1', fips), { code: 'backup/target', message: /no FIPS endpoint/ });
});

test('the SDK gets each setting for its hosts that the user has given, and no other', () => {
  for (const [name, variant, variables] of [
    ['no setting', {}, {}],
    ['FIPS', { usesFips: true }, fips],
    ['dual-stack', { usesDualStack: true }, dualStack],
    [
      'both turned off',
      { usesFips: false, usesDualStack: false },
      { AWS_USE_FIPS_ENDPOINT: 'false', AWS_USE_DUALSTACK_ENDPOINT: 'false' },
    ],
  ] as const) {
    assert.deepEqual(hostVariables(variant), variables, name);
  }
});

test('the other names of a region stand for that region, but only on AWS', async (t) => {
  for (const name of ['fips-us-east-2', 'us-east-2-fips'])
    assert.equal(await hostOf(t, name), 'b.s3-fips.us-east-2.amazonaws.com us-east-2');
  assert.equal(await hostOf(t, 'aws-global'), 'b.s3.us-east-1.amazonaws.com us-east-1');
  assert.equal(await hostOf(t, 'own-fips', { AWS_ENDPOINT_URL: 'http://s3.test' }), 's3.test own-fips');
});

test('a setting for FIPS or dual-stack that has no effect causes a warning', async (t) => {
  const warn = t.mock.fn((_: string) => {});
  const logger = { ...silentLogger, warn };
  const s3 = await startMock(t);
  for (const env of [{}, fips, dualStack]) await (await openOnMock(t, s3, { env, logger })).list('');
  const host = await hostOf(t, 'us-east-2', { AWS_USE_FIPS_ENDPOINT: 'yes' }, '', logger);
  assert.equal(host, 'b.s3.us-east-2.amazonaws.com us-east-2');
  const causes = warn.mock.calls.map(({ arguments: [message] }) => /given address|neither/.exec(message)?.[0]);
  assert.deepEqual(causes, ['given address', 'given address', 'neither']);
});
