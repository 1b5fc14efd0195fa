import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { fromTokenFile } from '@aws-sdk/credential-provider-web-identity';
import { messageOf, silentLogger } from '@quorate/base';
import { webIdentity } from './aws-credentials.ts';
import { type Env, readProfile } from './aws-profile.ts';
import { readS3Config } from './s3-config.ts';
import { defaultS3Limits } from './s3-limits.ts';
import { fileWith } from './testing/fixtures.ts';

/** Returns the host that the SDK chooses with the variables of a store. The handler sends no request. */
async function stsHost(t: TestContext, more: Env, lines = ''): Promise<string> {
  const files = { AWS_CONFIG_FILE: fileWith(t, `[default]\n${lines}`), AWS_SHARED_CREDENTIALS_FILE: fileWith(t, '') };
  const env = { ...files, AWS_WEB_IDENTITY_TOKEN_FILE: fileWith(t, 'token'), AWS_ROLE_ARN: 'arn:role', ...more };
  const profile = await readProfile(env);
  const config = await readS3Config(env, profile, silentLogger);
  const identity = webIdentity({ env, profile, config, limits: defaultS3Limits });
  const requestHandler = { handle: ({ hostname }: { hostname: string }) => Promise.reject(new Error(hostname)) };
  const original = process.env;
  process.env = { ...env, AWS_REGION: config.region, ...identity };
  try {
    return await fromTokenFile({ clientConfig: { requestHandler, maxAttempts: 1 } })().then(String, messageOf);
  } finally {
    process.env = original;
  }
}

test('the host of STS follows the partition, the variables and the profile', async (t) => {
  const AWS_REGION = 'us-east-2';
  for (const [name, env, profile, host] of [
    ['another partition', { AWS_REGION: 'eusc-de-east-1' }, '', 'sts.eusc-de-east-1.amazonaws.eu'],
    ['the FIPS variable', { AWS_REGION, AWS_USE_FIPS_ENDPOINT: 'TRUE' }, '', 'sts-fips.us-east-2.amazonaws.com'],
    ['a FIPS region', { AWS_REGION: 'fips-us-east-2' }, '', 'sts-fips.us-east-2.amazonaws.com'],
    [
      'FIPS and dual-stack in the profile',
      { AWS_REGION },
      'use_fips_endpoint = true\nuse_dualstack_endpoint = true',
      'sts-fips.us-east-2.api.aws',
    ],
    ['dual-stack for S3 only', { AWS_REGION }, 's3 =\n  use_dualstack_endpoint = true', 'sts.us-east-2.amazonaws.com'],
  ] as const) {
    assert.equal(await stsHost(t, env, profile), host, name);
  }
});
