// Tries the AWS SDK in a built command, which contains the SDK as the text of a thread.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

const keys = '<AccessKeyId>role</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>';
const granted = `<Response><AssumeRoleWithWebIdentityResult><Credentials>${keys}</Credentials></AssumeRoleWithWebIdentityResult></Response>`;

/** Checks that the command signs with a role from STS. One server on loopback acts as STS and as S3. */
export async function tryAwsSdk(folder: string, [program = '', ...args]: readonly string[]) {
  let signature = '';
  const server = createServer(({ method, headers }, response) => {
    signature = headers.authorization ?? '';
    response.end(method === 'POST' ? granted : '<ListBucketResult></ListBucketResult>');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const env = {
    HOME: folder,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    AWS_ROLE_ARN: 'arn:role',
    AWS_WEB_IDENTITY_TOKEN_FILE: join(folder, 'token'),
  };
  writeFileSync(env.AWS_WEB_IDENTITY_TOKEN_FILE, 'token');
  const errors = await new Promise<string>((resolve) => {
    execFile(program, [...args, 'backup', 'list', '--from=s3://bucket'], { env }, (_, __, stderr) => resolve(stderr));
  });
  server.close();
  assert.match(signature, /Credential=role\//, errors);
  assert.doesNotMatch(errors, /Warning/);
}
