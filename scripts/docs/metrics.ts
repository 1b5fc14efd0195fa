// Generates the reference of the metrics.
import { relative, sep } from 'node:path';
import { replicaName } from '../../packages/replica/src/library/node-metrics.ts';
import { root } from '../checkout.ts';
import type { Metric } from './find-metrics.ts';
import { findMetrics } from './find-metrics.ts';
import { code, codeList, compare, page, plain, sentence, table, wrap } from './markdown.ts';
import { productSources } from './sources.ts';

const metricTable = (metrics: readonly Metric[]) =>
  table(
    ['name', 'type', 'labels', 'meaning'],
    metrics.map(({ name, type, labels, help }) => [code(name), type, codeList(labels), plain(sentence(help))]),
  );

/** @param pattern of a path below `packages` */
const isIn =
  (pattern: RegExp): ((metric: Metric) => boolean) =>
  (metric) =>
    pattern.test(relative(root, metric.file).split(sep).slice(1).join('/'));

export function metricsPage() {
  const all = findMetrics(productSources(root));
  const sections = [/^autopilot\//, /^backup\//, /^replica\/src\/library\//, /\/absent-parts\.ts$/].map(isIn);
  const [autopilot = [], backup = [], replica = [], absent = []] = sections.map((belongs) => all.filter(belongs));
  const log = all.filter(isIn(/^telemetry\//));
  const member = all.filter((metric) => !sections.some((belongs) => belongs(metric)));
  // The replica library has the metrics of the transport, the log and the speed under names of its own.
  const shared = all
    .filter(isIn(/^(rafthttp|storage\/src\/(wal|snap))\//))
    .filter(({ name }) => !name.startsWith('quorate_'))
    .concat(all.filter(isIn(/^replica\/src\/speed\//)))
    .map((metric) => ({ ...metric, name: replicaName(metric.name) }));
  return page('Metrics', [
    wrap(`Some metrics appear only after their first event, such as the first snapshot or the first health check. A
      histogram has the series \`NAME_bucket\`, \`NAME_sum\` and \`NAME_count\`.`),
    '## Member',
    wrap(`A member serves these metrics at \`/metrics\`.
      \`grpc_server_handling_seconds\` needs \`--metrics=extensive\`.
      [Running Quorate](../operations.md#monitor) has alert rules and a Grafana dashboard. The series of another member end
      when that member is removed.`),
    metricTable(member),
    '### With `--autopilot`',
    metricTable(autopilot),
    '### Always zero',
    'These metrics describe parts that only etcd has. Quorate serves them so that existing dashboards and alerts work.',
    absent.map(({ name }) => `- ${code(name)}`).join('\n'),
    '## gRPC proxy',
    wrap(`\`quorate grpc-proxy\` forwards \`/metrics\` to a member. At \`/proxy/metrics\` the proxy serves its own
      metrics, which count the traffic of its clients and its dropped log lines. They have the same names as on a member:
      ${codeList([...all.filter(isIn(/^transport\//)), ...log].map(({ name }) => name))}.`),
    '## Backup',
    'A [backup job](../backup.md) serves these metrics at the address of `--listen-metrics`.',
    metricTable([...backup, ...log]),
    '## Replica library',
    'A node of [quorate/replica](../../packages/replica/README.md) has these metrics.',
    metricTable([...replica, ...shared].sort((a, b) => compare(a.name, b.name))),
  ]);
}
