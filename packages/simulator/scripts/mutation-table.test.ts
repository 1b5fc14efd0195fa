import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { applyEdit } from '../../../scripts/mutations/edit.ts';
import { Controls, describeOutcome } from '../../../scripts/mutations/run-mutant.ts';
import { checkMutation } from './check-mutation.ts';
import { mutations } from './mutation-table.ts';

// These are the quick checks of the mutation table; `npm run sim:mutations` runs the mutations.

const packages = new URL('../../', import.meta.url);

const modules = readdirSync(packages).flatMap((name) => {
  const folder = new URL(`${name}/src/`, packages);
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && !file.endsWith('.test.ts'))
    .map((file) => new URL(file.replaceAll('\\', '/'), folder));
});

test('every edit of a mutation matches its source exactly once', () => {
  const stale = mutations.flatMap(({ name, edits }) =>
    edits.flatMap((edit) => {
      const found = modules.filter(({ pathname }) => pathname.endsWith(`/${edit.file}`));
      const fits = found.map((module) => applyEdit(readFileSync(module, 'utf8'), edit) !== undefined);
      return fits.length > 0 && fits.every(Boolean)
        ? []
        : [`${name}: ${edit.file} does not have exactly once: ${edit.from}`];
    }),
  );
  assert.deepEqual(stale, []);
});

test('the names of mutations are unique', () => {
  assert.equal(new Set(mutations.map(({ name }) => name)).size, mutations.length);
});

test('every mutation that a scenario names exists', () => {
  const folder = new URL('../scenarios/', import.meta.url);
  for (const file of readdirSync(folder)) {
    const { mutation } = JSON.parse(readFileSync(new URL(file, folder), 'utf8'));
    if (mutation !== undefined)
      assert.ok(
        mutations.some(({ name }) => name === mutation),
        `${file}: ${mutation}`,
      );
  }
});

test('every test file that a mutation names exists', () => {
  const exists = (file: string) => existsSync(new URL(file, packages));
  assert.deepEqual(
    mutations.filter(({ test: file }) => file !== undefined && !exists(file)).map(({ name }) => name),
    [],
  );
});

test('a mutation names either a test file or a seed within its limit', () => {
  const wrong = mutations.filter(({ test: file, seeds, detectedAt }) =>
    detectedAt === undefined ? file === undefined : file !== undefined || detectedAt > seeds,
  );
  assert.deepEqual(
    wrong.map(({ name }) => name),
    [],
  );
});

test('the simulator does not detect a mutation that does not parse', async () => {
  const edits = [{ file: 'base/src/assert.ts', from: 'export class', to: '))) export class' }];
  const mutation = { name: 'broken', why: '', seeds: 1, edits };
  const outcome = await checkMutation(mutation, { from: 1, operations: 1 }, new Controls());
  assert.match(describeOutcome(outcome), /^INVALID: a module does not load: SyntaxError/);
});
