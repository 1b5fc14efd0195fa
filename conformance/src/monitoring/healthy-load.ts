import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { connect } from '@quorate/client';
import { sleep } from '@quorate/harness';
import { startAll } from '../autopilot/site.ts';
import type { Report } from '../support/report.ts';
import { type Prometheus, rulesPath } from './prometheus.ts';
import { repeatDuring } from './repeat-during.ts';
import type { WatchedSite } from './watched-site.ts';

const keys = 50_000;
const clients = { writers: 256, readers: 32, listers: 1 };
const connectionCount = 12;
const flags = [
  '--autopilot',
  '--memory-limit=4GiB',
  `--write-limits=name=load prefix=/load/ keys=${2 * keys} mode=enforce`,
];

interface Dashboard {
  readonly panels: readonly { readonly title: string; readonly targets?: readonly { readonly expr: string }[] }[];
  readonly templating: { readonly list: readonly { readonly name: string; readonly query: string }[] };
}

/** The values that Grafana gives the variables at first. */
const variables: Readonly<Record<string, string>> = {
  namespace: '.*',
  job: 'members',
  instance: '.*',
  backup: '.*',
  __rate_interval: '1m',
};

/** Returns the queries of the dashboard that give no number. */
async function emptyQueries(prometheus: Prometheus): Promise<string[]> {
  const { panels, templating }: Dashboard = JSON.parse(
    readFileSync(join(dirname(rulesPath), 'dashboard.json'), 'utf8'),
  );
  const queries = [
    ...panels.flatMap(({ title, targets = [] }) => targets.map(({ expr }) => ({ title, expr }))),
    ...templating.list.flatMap(({ name, query }) => {
      const expr = /^label_values\((.*), \w+\)$/.exec(query)?.[1];
      return expr === undefined ? [] : { title: name, expr };
    }),
  ];
  const empty: string[] = [];
  for (const { title, expr } of queries) {
    const series = await prometheus.query(expr.replace(/\$(\w+)/g, (_, name) => variables[name] ?? assert.fail(name)));
    if (!series.some(({ value }) => Number.isFinite(Number(value[1])))) empty.push(`${title}: ${expr}`);
  }
  return empty;
}

/** Gives a healthy cluster with a backup as many requests as it can handle, under the unchanged rules. */
export async function runHealthyLoad(site: WatchedSite, minutes: number, report: Report): Promise<void> {
  const machines = await site.addThree([...flags, site.newJoinToken()]);
  for (const machine of machines) machine.flags = [...machine.flags, ...(await site.tlsFlags(machine))];
  await startAll(machines);
  // A member that falls behind on a full machine sends its clients away, so all clients know all members.
  const endpoints = machines.map(({ endpoint }) => endpoint);
  const job = await site.startJob({ endpoint: endpoints.join() });
  await job.whenSaved(1);
  await site.watch(job, { isFast: false });
  const { prometheus } = site;
  const connections = Array.from({ length: connectionCount }, () => connect(endpoints));
  const value = 'x'.repeat(256);
  let requests = 0;
  const times = (count: number, call: (client: ReturnType<typeof connect>) => Promise<unknown>) =>
    Array.from(
      { length: count },
      (_, i) => () => call(connections[i % connectionCount] ?? assert.fail()).then(() => requests++),
    );
  const steps = [
    ...times(clients.writers, (client) => client.put(`/load/${randomInt(keys)}`, value)),
    ...times(clients.readers, (client) => client.get(`/load/${randomInt(keys)}`)),
    ...times(clients.listers, async (client) => {
      for await (const _ of client.range({ prefix: '/load/49' }));
    }),
  ];
  await repeatDuring(steps, async () => {
    await sleep(minutes * 60_000);
    report.verdict('every query of the dashboard has data', await emptyQueries(prometheus));
  }).finally(() => Promise.all(connections.map((client) => client.close())));
  report.note(`healthy load: ${Math.round(requests / minutes / 60)} requests a second for ${minutes} minutes`);
  assert.deepEqual(await prometheus.fired(), []);
  // Some alerts wait for longer than the load lasts, so a condition that holds for half of the time counts too.
  const samples = 'scalar(max(count_over_time(up[1d])))';
  for (const { metric, value } of await prometheus.query(`count_over_time(ALERTS[1d]) / ${samples}`)) {
    report.note(`healthy load: ${metric.alertname} was pending for ${Math.round(100 * Number(value[1]))}% of the time`);
    assert.ok(Number(value[1]) < 0.5, `${metric.alertname} is about to fire`);
  }
  const renamed = await prometheus.query('count by (__name__) ({exported_instance!=""} or {exported_job!=""})');
  assert.deepEqual(
    renamed.map(({ metric }) => metric.__name__),
    ['quorate_cluster_instance'],
  );
}
