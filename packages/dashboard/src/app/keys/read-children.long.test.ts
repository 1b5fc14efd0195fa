import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ByteString } from '../../gateway/bytes.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { permittedReader } from '../../gateway/readable-ranges.ts';
import { gatewayWith } from '../../testing/fake-gateway.ts';
import { type Child, readChildren } from './read-children.ts';

async function readAll(gateway: Gateway, prefix: ByteString, separator: ByteString, limit: number): Promise<Child[]> {
  const all: Child[] = [];
  let from: ByteString | undefined;
  do {
    const page = await readChildren(permittedReader(gateway), prefix, { separator, revision: 0, limit, from });
    assert.ok(page.children.length <= limit);
    all.push(...page.children);
    from = page.next;
  } while (from !== undefined);
  return all;
}

/** Lists the children of a prefix the simple way. */
function childrenOf(keys: readonly ByteString[], prefix: ByteString, separator: ByteString): Child[] {
  const counts = new Map<ByteString, number>();
  const children: Child[] = [];
  for (const key of keys.filter((one) => one.startsWith(prefix))) {
    const [folder] = new RegExp(`^${separator}*[^${separator}]+${separator}`).exec(key.slice(prefix.length)) ?? [];
    if (folder === undefined) children.push({ kind: 'key', key });
    else {
      const name = prefix + folder;
      if (!counts.has(name)) children.push({ kind: 'folder', prefix: name, count: 0 });
      counts.set(name, (counts.get(name) ?? 0) + 1);
    }
  }
  return children.map((child) =>
    child.kind === 'folder' ? { ...child, count: counts.get(child.prefix) ?? 0 } : child,
  );
}

test('random trees have the same children and counts, whatever the size of a page', async () => {
  let seed = 11;
  const random = (limit: number) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % limit;
  };
  for (let round = 0; round < 200; round++) {
    const names = Array.from({ length: random(300) }, () =>
      Array.from({ length: 1 + random(5) }, () => 'ab/\xff'[random(4)]).join(''),
    );
    const keys = [...new Set(names)].sort();
    const { gateway } = gatewayWith(keys);
    for (const prefix of ['', 'a', 'a/', '/', '\xff']) {
      const expected = childrenOf(keys, prefix, '/');
      assert.deepEqual(await readAll(gateway, prefix, '/', 1 + random(40)), expected, `round ${round}, ${prefix}`);
    }
  }
});

test('the number of requests depends on the folders and not on the keys', async () => {
  const keys = [1, 2, 3].flatMap((folder) => Array.from({ length: 20_000 }, (_, i) => `/${folder}/${100_000 + i}`));
  const { gateway, server } = gatewayWith(keys);
  const { children } = await readChildren(permittedReader(gateway), '', { separator: '/', revision: 0, limit: 100 });
  assert.deepEqual(
    children.map((child) => child.kind === 'folder' && [child.prefix, child.count]),
    [1, 2, 3].map((folder) => [`/${folder}/`, 20_000]),
  );
  assert.ok(server.requests <= 4, `${server.requests} requests`);
});
