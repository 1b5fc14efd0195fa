import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { askSdk } from './sdk/ask-sdk.ts';
import { fileWith, lastSigner } from './testing/fixtures.ts';
import { startRoles } from './testing/mock-roles.ts';

test('a store assumes the role of the profile in its own variables, without a warning', async (t) => {
  const { s3, requests, signerWith } = await startRoles(t);
  const write = t.mock.method(process.stderr, 'write');
  const source = '[default]\naws_access_key_id = source\naws_secret_access_key = secret';
  const AWS_CONFIG_FILE = fileWith(t, `${source}\n[profile b]\nrole_arn = arn:role\nsource_profile = default`);
  await signerWith({ AWS_CONFIG_FILE, AWS_DEFAULT_PROFILE: 'b', AWS_DEFAULT_REGION: 'eu-west-1' });
  assert.deepEqual(lastSigner(s3), ['AssumeRole-1', 'eu-west-1', 'token']);
  assert.match(requests[0]?.headers.authorization ?? '', /Credential=source\/\d+\/eu-west-1\/sts/);
  assert.equal(write.mock.callCount(), 0);
});

test('the role of the instance does not replace a profile that fails', async (t) => {
  const { requests, signerWith } = await startRoles(t);
  const AWS_CONFIG_FILE = fileWith(t, '[default]\ncredential_process = exit 3');
  await assert.rejects(signerWith({ AWS_CONFIG_FILE }), { code: 'backup/target', message: /"default": .*exit 3/ });
  assert.equal(requests.length, 0);
});

test('a request for credentials after an abort fails with its reason, and starts no thread', async (t) => {
  const onWorker = t.mock.fn();
  process.on('worker', onWorker);
  t.after(() => process.off('worker', onWorker));
  // Without a token file, this provider sends no request.
  const task = { provider: 'fromTokenFile', env: {}, ca: undefined, timeoutMs: 1000, totalMs: 1000 } as const;
  const reason = new Error('the store is closed');
  await assert.rejects(askSdk(task, AbortSignal.abort(reason)), reason);
  await setImmediate();
  assert.equal(onWorker.mock.callCount(), 0);
});
