// A starting kube-apiserver reads all secrets in pages of 10,000 keys, however large the secrets are.
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { launch, prepareServer, waitUntil } from '@quorate/harness';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { inParallel } from '../guards/data.ts';
import { MemoryCap, mebibytes, SMALL_CAP_BYTES } from '../guards/memory-cap.ts';
import { MemorySampler } from '../guards/memory-sampler.ts';
import type { Options } from '../options.ts';
import { startApiServer } from './api-server.ts';
import { type ApiList, type ApiObject, type HttpsClient, patientMs } from './https-client.ts';
import { step } from './step.ts';

const SECRET_BYTES = 100_000;
const SECRETS = { long: 3000, quick: 50 };
const WRITERS = 4;
const path = '/api/v1/namespaces/vault/secrets';

type Secret = ApiObject & { data?: { content: string } };
/** Maps the name of a secret to the hash of its content. */
type Hashes = Map<string, string>;

const hashOf = (content = ''): string => createHash('sha256').update(content).digest('hex');
const hashesOf = (secrets: readonly Secret[]): Hashes =>
  new Map(secrets.map(({ metadata, data }) => [metadata.name, hashOf(data?.content)]));

async function createSecrets(api: HttpsClient, count: number): Promise<Hashes> {
  const hashes: Hashes = new Map();
  await api.call('/api/v1/namespaces', { metadata: { name: 'vault' } });
  await inParallel(count, WRITERS, (index) => {
    const [name, content] = [`secret-${index}`, randomBytes(SECRET_BYTES).toString('base64')];
    hashes.set(name, hashOf(content));
    return api.call(path, { metadata: { name }, data: { content } });
  });
  return hashes;
}

/** Returns the list without its items, which are large. */
async function listSecrets(api: HttpsClient, hashes: Hashes): Promise<ApiList> {
  const { items, metadata } = await api.call<ApiList<Secret>>(path, undefined, patientMs);
  assert.deepEqual(hashesOf(items), hashes);
  return { items: [], metadata };
}

/** The event of a deletion has the previous value, so the member sends each secret again. */
async function watchDeletions(api: HttpsClient, list: ApiList, hashes: Hashes): Promise<void> {
  const watch = await api.watch(path, list);
  const names = [...hashes.keys()];
  await inParallel(names.length, WRITERS, async (index) =>
    (await api.open(`${path}/${names[index]}`, { method: 'DELETE' })).toArray(),
  );
  await waitUntil('the events of all secrets', patientMs, () => watch.hasEnded || watch.events.length >= names.length);
  assert.ok(!watch.hasEnded, 'the watch has ended');
  assert.deepEqual(hashesOf(watch.events.map(({ object }) => object)), hashes);
}

async function restartAndRead(site: DeploySite, etcdUrl: string, count: number): Promise<void> {
  await site.makeCertificates();
  const first = await startApiServer(site, etcdUrl);
  const megabytes = (count * SECRET_BYTES) / 1e6;
  const hashes = await step(`kube-apiserver stores ${megabytes} MB of secrets`, () => createSecrets(first.api, count));
  await first.child.stop('SIGKILL');
  const { api } = await step('kube-apiserver restarts', () => startApiServer(site, etcdUrl));
  const list = await step('a list has all secrets', () => listSecrets(api, hashes));
  await step('a watch reports the deletion of all secrets', () => watchDeletions(api, list, hashes));
}

/** Only Quorate gets the cap, so that a run with etcd shows how much memory etcd needs. */
export async function checkLargeSecrets(
  site: DeploySite,
  { serverUnderTest, quick, mayUseCgroup }: Options,
): Promise<void> {
  const cap = serverUnderTest === 'quorate' ? new MemoryCap('secrets', SMALL_CAP_BYTES, mayUseCgroup) : undefined;
  const prepared = await prepareServer(serverUnderTest, { dataDir: site.path('member') });
  const server = await launch(cap?.applyTo(prepared) ?? prepared);
  site.children.set(server.child, 'member');
  const sampler = new MemorySampler(() => server.child.pid);
  const ended = server.child.exited.then((exit) => assert.fail(`the member ended (${exit})`));
  let peakBytes: number;
  try {
    await Promise.race([restartAndRead(site, server.clientUrl, quick ? SECRETS.quick : SECRETS.long), ended]);
  } finally {
    peakBytes = sampler.takePeakBytes();
    console.log(`the largest memory was ${mebibytes(peakBytes)}; memory cap ${cap ?? 'none'}`);
    sampler.stop();
    await server.kill();
    cap?.remove();
  }
  assert.ok(cap === undefined || peakBytes <= cap.bytes, `the member held ${mebibytes(peakBytes)}`);
}
