import assert from 'node:assert/strict';
import { test } from 'node:test';
import { permittedReader } from '../../gateway/readable-ranges.ts';
import { gatewayWith } from '../../testing/fake-gateway.ts';
import { KeyTree } from './key-tree.ts';

const numbered = (count: number, name: (number: string) => string) =>
  Array.from({ length: count }, (_, i) => name(String(i).padStart(5, '0')));

function treeWith(keys: readonly string[]) {
  const { gateway, server } = gatewayWith(keys);
  const tree = new KeyTree(gateway, { prefix: '', separator: '/', revision: 0 });
  return { tree, server, read: permittedReader(gateway), ids: () => tree.rows().map(({ id }) => id) };
}

test('a key far behind "Show more" is revealed without reading the keys before it', async () => {
  const { tree, server, ids } = treeWith(numbered(20_000, (number) => `a/${number}/key`));
  await tree.reveal('a/19000/key');
  assert.deepEqual(ids().slice(-3), ['more a/', 'folder a/19000/', 'key a/19000/key']);
  assert.ok(server.requests < 30, `${server.requests} requests`);
});

test('a revealed key has one row after "Show more" has reached it', async () => {
  const { tree, ids } = treeWith(numbered(250, (number) => number));
  await tree.reveal('00150');
  await tree.showMore('');
  assert.equal(ids().indexOf('key 00150'), 150);
  assert.equal(ids().at(-1), 'more ');
});

test('the row of a revealed key follows its creation and deletion', async () => {
  const keys = numbered(250, (number) => number);
  const { tree, read, ids } = treeWith(keys);
  await tree.reveal('late');
  assert.equal(ids().at(-1), 'more ');
  keys.push('late');
  await tree.reread('', read);
  assert.equal(ids().at(-1), 'key late');
  keys.pop();
  await tree.refresh();
  assert.equal(ids().at(-1), 'more ');
});

test('a key that is newer than the rows of its closed folder is revealed', async () => {
  const keys = ['a/1'];
  const { tree, ids } = treeWith(keys);
  await tree.open('');
  tree.close('a/');
  keys.push('a/2');
  await tree.reveal('a/2');
  assert.deepEqual(ids(), ['folder a/', 'key a/1', 'key a/2']);
});
