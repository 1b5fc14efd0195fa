// The suite `monitoring` runs the rules and the panels in a real Prometheus. These tests notice a renamed metric or
// page.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { startTestCluster } from '@quorate/testing';
import { waitUntil } from '@quorate/testing/network';
import { parse } from 'yaml';
import { anchorsOf } from './docs/links.ts';

const read = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url), 'utf8');
interface Dashboard {
  panels: { targets?: { expr: string }[] }[];
  templating: { list: { type: string; query: string }[] };
}

const groups: { rules: { alert: string; expr: string; annotations: { runbook: string } }[] }[] = parse(
  read('deploy/monitoring/alerts.yml'),
).groups;
const rules = groups.flatMap((group) => group.rules);
const dashboard = read('deploy/monitoring/dashboard.json');

test('each alert names a heading of the manual, and the links of the panels lead to the manual too', () => {
  for (const { alert, annotations } of rules) assert.match(annotations.runbook, /^docs\/.*\.md#./, alert);
  const inPanels = dashboard.match(/docs\/[\w/-]+\.md(#[\w-]+)?/g) ?? [];
  for (const link of new Set([...rules.map(({ annotations }) => annotations.runbook), ...inPanels])) {
    const [page = '', anchor] = link.split('#');
    const anchors = anchorsOf(read(page));
    assert.ok(anchor === undefined || anchors.has(anchor), link);
  }
});

test('the rules and the panels use only metrics and labels of the reference', () => {
  const rows = read('docs/reference/metrics.md').matchAll(/^\| `(\w+)` \| (\w+) \|(.*?)\|/gm);
  const labelsOf = new Map();
  for (const [, name, type, labels = ''] of rows)
    for (const ending of type === 'histogram' ? ['_bucket', '_sum', '_count'] : [''])
      labelsOf.set(name + ending, ['namespace', 'job', 'instance', ...(labels.match(/\w+/g) ?? [])]);
  const { panels, templating }: Dashboard = JSON.parse(dashboard);
  const queries = [
    ...[...rules, ...panels.flatMap(({ targets = [] }) => targets)].map(({ expr }) => expr),
    ...templating.list.filter(({ type }) => type === 'query').map(({ query }) => query),
  ];
  for (const query of queries) {
    // Beside the names of metrics, only functions, lists of labels and variables have an underscore.
    const selectors = [
      ...query.replace(/(?:by|on) \(.*?\)|\$\w+|"\w+"/g, '').matchAll(/\b(\w+_\w+)\b(?!\()(\{.*?\})?/g),
    ];
    assert.ok(selectors.length > 0, query);
    for (const [, name, matchers = ''] of selectors) {
      assert.ok(labelsOf.has(name), `${name} is not in the reference`);
      for (const label of matchers.match(/\w+(?=[=!])/g) ?? [])
        assert.ok(labelsOf.get(name).includes(label), `${name} has no label ${label}`);
    }
  }
});

test('the series of a removed member disappear', async (t) => {
  const cluster = await startTestCluster({ members: 3, flags: { 'strict-reconfig-check': false } });
  t.after(() => cluster.stop());
  const leader = await cluster.leader();
  const [removed = 0n, kept = 0n] = cluster.members.filter((member) => member !== leader).map(({ id }) => id);
  const url = `${cluster.endpoints[cluster.members.indexOf(leader)]}/metrics`;
  const labelsWith = async (id: bigint) =>
    new Set((await (await fetch(url)).text()).match(new RegExp(`\\w+(?=="${id.toString(16)}")`, 'g')));
  await waitUntil('Remote, To, From and member', 30_000, async () => (await labelsWith(removed)).size === 4);
  await cluster.members.find(({ id }) => id === removed)?.kill();
  await cluster.connect().cluster.remove(removed);
  await waitUntil('the end of the series', 30_000, async () => (await labelsWith(removed)).size === 0);
  assert.equal((await labelsWith(kept)).size, 4);
});
