// Prints the latencies of a real kube-apiserver on three members, and the processor time of the members.
import assert from 'node:assert/strict';
import { percentile } from '@quorate/bench/paced-calls';
import { startCluster } from '@quorate/bench/servers';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { inParallel } from '../guards/data.ts';
import type { Options } from '../options.ts';
import { loopbackFlags, startApiServer } from './api-server.ts';
import type { ApiList } from './https-client.ts';

const objects = 10_000;
const writers = 10;
const pageSize = 500;
const path = '/api/v1/namespaces/default/configmaps';
const content = 'x'.repeat(8000);
const patch = { method: 'PATCH', headers: { 'content-type': 'application/merge-patch+json' } };
/** Otherwise kube-apiserver would serve the later pages of a list from its own memory. */
const flags = [...loopbackFlags, '--feature-gates=ListFromCacheSnapshot=false'];

export async function measureSpeed(site: DeploySite, { serverUnderTest }: Options): Promise<void> {
  await site.makeCertificates();
  const { members, stop } = await startCluster(serverUnderTest === 'quorate' ? 'quorate' : 'etcd', 3, {
    isSecure: false,
  });
  const cpuMs = () => members.reduce((sum, member) => sum + member.usage().cpuMs, 0);

  async function measure(name: string, count: number, atOnce: number, call: (index: number) => Promise<unknown>) {
    const [beforeMs, latencies] = [cpuMs(), [] as number[]];
    await inParallel(count, atOnce, async (index) => {
      const startMs = performance.now();
      await call(index);
      latencies.push(performance.now() - startMs);
    });
    const [p50, p99] = [0.5, 0.99].map((share) => percentile(latencies, share).toFixed(0));
    console.log(`${name}: median ${p50} ms, p99 ${p99} ms; the members used ${(cpuMs() - beforeMs) / 1000} s`);
  }

  try {
    const { api, child } = await startApiServer(site, members.map(({ url }) => url).join(), flags);
    await measure('create', objects, writers, (i) =>
      api.call(path, { metadata: { name: `o${i}` }, data: { content } }),
    );
    await measure('patch', objects, writers, async (i) =>
      (await api.open(`${path}/o${(i * 7919) % objects}`, patch, { data: { isPatched: 'yes' } })).toArray(),
    );
    let [token, patched] = ['', 0];
    await measure('page of a list', objects / pageSize, 1, async () => {
      type Page = ApiList<{ data: Record<string, string> }> & { metadata: { continue?: string } };
      const { items, metadata } = await api.call<Page>(`${path}?limit=${pageSize}&continue=${token}`);
      token = metadata.continue ?? '';
      patched += items.filter(({ data }) => data.isPatched === 'yes' && data.content === content).length;
    });
    assert.equal(patched, objects);
    await child.stop('SIGKILL');
  } finally {
    await stop();
  }
}
