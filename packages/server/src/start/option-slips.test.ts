import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { checkOptionSlips, harmless, needsValue, type OptionCases, scratchDir } from '@quorate/harness';
import type { TlsSettings } from '@quorate/tls';
import { checkOptions } from './check-options.ts';
import { insideOf } from './member-inside.ts';
import type { QuorateOptions, QuorateWorkerOptions } from './quorate-options.ts';
import type { StopOptions } from './running-member.ts';
import { startQuorate } from './start-quorate.ts';

type Options = QuorateOptions & Partial<QuorateWorkerOptions>;

const folder = scratchDir('slips');
// A member without a place for its data would create a folder in the working directory.
const refused = { refusal: { code: 'embed/option' }, state: () => [readdirSync(folder), existsSync('default.etcd')] };

/** A start uses only the checked options, so valid options need no real start. */
async function start(options: QuorateOptions): Promise<unknown> {
  try {
    return checkOptions(options);
  } catch {
    return (await startQuorate(options)).stop();
  }
}

test('a slip in any option of startQuorate throws, or has the effect of the default', async () => {
  await checkOptionSlips<Options>({
    cases: {
      dataDir: needsValue('string'),
      inMemory: needsValue('boolean'),
      disk: needsValue(),
      clientUrls: harmless('list', 'string'),
      peerUrls: needsValue('list', 'string'),
      clientTls: needsValue('object'),
      peerTls: harmless('object'),
      autopilot: harmless('boolean'),
      memoryLimit: harmless('number', 'string'),
      predecessorWaitMs: harmless('number'),
      flags: harmless('object'),
      logger: harmless(),
      quiet: harmless('boolean'),
      onFatal: harmless('function'),
      signal: harmless(),
      worker: harmless('boolean'),
    },
    valid: (name) => (['dataDir', 'inMemory', 'disk'].includes(name) ? {} : { inMemory: true }),
    call: start,
    ...refused,
  });
});

test('a slip in any setting of TLS throws', async () => {
  const [text, flag, list] = [needsValue('string'), needsValue('boolean'), needsValue('list')];
  const cases: OptionCases<TlsSettings> = {
    ...{ certFile: text, keyFile: text, clientCertFile: text, clientKeyFile: text, trustedCaFile: text, crlFile: text },
    ...{ serverName: text, minVersion: text, maxVersion: text },
    ...{ clientCertAuth: flag, skipClientSanVerification: flag, autoTls: flag },
    ...{ allowedCommonNames: list, allowedHostnames: list, cipherSuites: list },
  };
  for (const option of ['clientTls', 'peerTls']) {
    const call = (tls: Partial<TlsSettings>) => start({ dataDir: folder, [option]: tls });
    await checkOptionSlips({ cases, subject: option, valid: () => ({}), call, ...refused });
  }
});

test('a slip in the options of stop throws, and the member keeps serving', async () => {
  const running = await startQuorate({ inMemory: true });
  const call = (options: StopOptions) => running.stop(options);
  const state = () => insideOf(running).serving.isServing();
  await checkOptionSlips({ cases: { graceful: harmless('boolean') }, valid: () => ({}), call, ...refused, state });
});

test('stop works as the listener of a signal', async () => {
  const started = await startQuorate({ inMemory: true });
  const [member, { stop }] = [insideOf(started), started];
  await stop('SIGTERM' as StopOptions);
  assert.equal(member.serving.isServing(), false);
});
