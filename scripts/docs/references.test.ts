// `npm run check` compares the references with the source. These tests cover what that comparison relies on.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { startTestCluster } from '@quorate/testing';
import { findMetrics } from './find-metrics.ts';
import { wrap } from './markdown.ts';
import { temporaryFolder } from './temporary-folder.ts';
import { stalePages, writePages } from './update.ts';

test('the reference has every metric that a running member serves, with its type and labels', async (t) => {
  const page = readFileSync(new URL('../../docs/reference/metrics.md', import.meta.url), 'utf8');
  const cluster = await startTestCluster({ flags: { metrics: 'extensive' } });
  t.after(() => cluster.stop());
  await cluster.connect().put('a', '1');
  const text = await (await fetch(`${cluster.endpoints[0]}/metrics`)).text();
  const families = [...text.matchAll(/^# TYPE (\S+) (\w+)\n(.*)/gm)];
  assert.ok(families.length > 100);
  const missing = families.flatMap(([, name, type, series = '']) => {
    const labels = [...series.matchAll(/[{,](?!le=)(\w+)="/g)].map(([, label]) => `\`${label}\``);
    const row = `| \`${name}\` | ${type} | ${labels.join(', ')} |`;
    return page.includes(row) || page.includes(`- \`${name}\``) ? [] : [row];
  });
  assert.deepEqual(missing, []);
});

test('a metric whose name the generator cannot work out is an error', (t) => {
  const folder = temporaryFolder(t, {
    'a.ts': "export const count = (metrics, name) => metrics.counter(name, 'Help.');",
  });
  assert.throws(() => findMetrics([join(folder, 'a.ts')]), /a\.ts: cannot read a metric from "name"/);
});

test('changed, missing and surplus pages are stale until they are written', (t) => {
  const folder = temporaryFolder(t, { 'same.md': 'a\r\n', 'changed.md': 'a\n', 'surplus.md': 'a\n' });
  const pages = new Map(Object.entries({ 'same.md': 'a\n', 'changed.md': 'b\n', 'api/missing.md': 'a\n' }));
  assert.deepEqual(stalePages(folder, pages), ['changed.md', 'api/missing.md', 'surplus.md']);
  writePages(folder, pages);
  assert.deepEqual(stalePages(folder, pages), []);
});

test('wrapping starts no list in the middle of a sentence', () => {
  const long = 'x'.repeat(118);
  assert.equal(wrap(`${long} a - b`), `${long}\na - b`);
  assert.equal(wrap(`${long} a 1. b`), `${long}\na 1. b`);
});
