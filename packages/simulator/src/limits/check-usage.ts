import { etcdserverpb, prefixRangeEnd } from '@quorate/api';
import { parseMetrics, utf8ToBytes } from '@quorate/base';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import { pageBytes } from './burst-client.ts';
import { burstPrefix } from './draw-limits.ts';

const usageName = 'quorate_limit_usage';
const delaysName = 'quorate_admission_delay_seconds_count';

/** Compares the usage that each member has followed for the limits of the burst clients with the member's keys. */
export function checkUsage(cluster: SimulatedCluster, burstClients: number): void {
  for (const node of cluster.nodes) {
    if (node.member === undefined || node.metrics === undefined || cluster.corruptedNodes.has(node)) continue;
    const samples = parseMetrics(node.metrics.expose(), new Set([usageName, delaysName]));
    if (samples.get(delaysName)?.some(({ value }) => value > 0)) cluster.count('member delays writes');
    for (let client = 0; client < burstClients; client++) {
      const key = utf8ToBytes(burstPrefix(client));
      const range = node.member.store.range(etcdserverpb.RangeRequest.create({ key, rangeEnd: prefixRangeEnd(key) }));
      const records = typeof range === 'string' ? [] : range.kvs;
      const actual = { keys: records.length, bytes: records.reduce((sum, { length }) => sum + pageBytes + length, 0) };
      for (const [resource, expected] of Object.entries(actual)) {
        const shown = samples
          .get(usageName)
          ?.find(({ labels }) => labels.name === `burst-${client}` && labels.resource === resource)?.value;
        const text = `${node.name} counts ${shown} ${resource} for ${burstPrefix(client)}, but has ${expected}`;
        if (shown !== expected) cluster.violations.push({ checker: 'limits', text });
      }
    }
  }
}
