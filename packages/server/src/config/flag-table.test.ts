import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { featureGates, flags } from './flag-table.ts';

test('the flag table has exactly the flags and feature gates of etcd', () => {
  const rows = readFileSync(new URL('../../testdata/server-flags.tsv', import.meta.url), 'utf8')
    .trim()
    .split('\n')
    .slice(1)
    .map((line) => line.split('\t')[0] as string);
  const gates = rows
    .filter((name) => name.startsWith('feature-gates='))
    .map((name) => name.slice('feature-gates='.length));
  const names = rows.filter((name) => name !== '(none)' && !name.startsWith('feature-gates='));
  const etcdFlags = flags.filter(
    (flag) => !flag.isQuorateOnly && (flag.status !== 'removed' || names.includes(flag.name)),
  );
  assert.deepEqual(etcdFlags.map((flag) => flag.name).sort(), names.sort());
  assert.deepEqual(featureGates.map((gate) => gate.name).sort(), gates.sort());
});

test('each flag is in the table once, and its default is valid', () => {
  assert.equal(new Set(flags.map((flag) => flag.name)).size, flags.length);
  for (const flag of flags.filter(({ status }) => status !== 'removed')) {
    if (flag.kind === 'bool') assert.match(flag.default, /^(?:true|false)$/, flag.name);
    if (flag.kind === 'enum') assert.ok(flag.default === '' || flag.values?.includes(flag.default), flag.name);
    if (flag.kind === 'int' || flag.kind === 'uint') assert.match(flag.default, /^-?\d+$/, flag.name);
  }
});
