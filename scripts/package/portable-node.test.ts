import assert from 'node:assert/strict';
import { test } from 'node:test';
import { portableNode, sharedLibrariesOf } from './portable-node.ts';

const official = { node_shared: false, node_shared_openssl: false, icu_gyp_path: 'tools/icu/icu-generic.gyp' };
const conda = { node_shared: true, node_shared_openssl: true, icu_gyp_path: 'tools/icu/icu-system.gyp' };

test('the build knows the shared libraries of a Node.js', () => {
  assert.deepEqual(sharedLibrariesOf(official), []);
  assert.deepEqual(sharedLibrariesOf(conda), ['node', 'openssl', 'icu']);
});

test('the build replaces a Node.js with shared libraries, or fails', async (t) => {
  t.mock.method(console, 'error', () => {});
  const install = async (file: string) => `official/${file}`;
  const offline = () => Promise.reject(new Error('offline'));
  assert.equal(await portableNode({ variables: official, platform: 'linux', install }), process.execPath);
  assert.equal(await portableNode({ variables: conda, platform: 'linux', install }), 'official/bin/node');
  await assert.rejects(portableNode({ variables: conda, platform: 'linux', install: offline }), /nodejs\.org/);
  await assert.rejects(portableNode({ variables: conda, platform: 'darwin', install }), /nodejs\.org/);
});
