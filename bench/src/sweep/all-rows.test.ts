import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allMethods, loadMethods } from '@quorate/api';
import { allRows } from './all-rows.ts';
import { interfacesOf } from './measure.ts';

const methods = [...allMethods, ...Object.values(loadMethods)];
const hasRow = (path: string, via: 'grpc' | 'json'): boolean =>
  allRows.some((row) => row.covers.includes(path) && interfacesOf(row).includes(via));

test('each method has a row for gRPC', () => {
  assert.deepEqual(
    methods.filter(({ path }) => !hasRow(path, 'grpc')).map(({ path }) => path),
    [],
  );
});

test('each method of the gateway has a row for JSON', () => {
  const lacking = methods.filter(({ path, http }) => http.length > 0 && !hasRow(path, 'json'));
  assert.deepEqual(
    lacking.map(({ path }) => path),
    [],
  );
});

test('the rows have different names, because the name chooses the shape', () => {
  assert.equal(new Set(allRows.map(({ name }) => name)).size, allRows.length);
});
