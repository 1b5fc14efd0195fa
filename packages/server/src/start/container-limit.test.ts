import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cgroupLimitBytes } from './container-limit.ts';

const limitOf = (groups: string, files: Record<string, string>) =>
  cgroupLimitBytes((path) =>
    path === '/proc/self/cgroup' ? groups : (files[path.replace('/sys/fs/cgroup/', '')] ?? ''),
  );

test('the lowest limit of a cgroup of version 2 and its parents counts', () => {
  const files = { 'a/b/c/memory.max': 'max\n', 'a/b/memory.max': '900\n', 'a/memory.max': '500\n' };
  assert.equal(limitOf('0::/a/b/c\n', files), 500);
  assert.equal(limitOf('0::/\n', { 'memory.max': '700\n' }), 700);
  assert.equal(limitOf('0::/other\n', files), Number.POSITIVE_INFINITY);
});

test('the limit of a parent counts in version 1, also if a container cannot see the parent', () => {
  const groups = '4:memory:/a/b\n1:cpu:/c\n0::/\n';
  const files = {
    'memory/a/b/memory.limit_in_bytes': '9223372036854771712\n',
    'memory/a/memory.limit_in_bytes': '500\n',
    'memory/c/memory.limit_in_bytes': '1\n',
  };
  assert.equal(limitOf(groups, files), 500);
  assert.equal(limitOf(groups, { 'memory/memory.stat': 'rss 1\nhierarchical_memory_limit 600\n' }), 600);
});
