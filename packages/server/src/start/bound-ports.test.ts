import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseMemberUrl } from '@quorate/text-formats';
import { withBoundPorts } from './bound-ports.ts';
import { endpointsOf } from './with-clients.ts';

test('an advertised port 0 becomes the port of a listener with its scheme, preferably on its host', () => {
  const bound = ['https://10.0.0.2:1', 'http://10.0.0.1:2', 'http://10.0.0.2:3'];
  for (const [advertised, listeners, expected] of [
    ['http://10.0.0.2:0', bound, 'http://10.0.0.2:3'],
    ['http://name:0', bound, 'http://name:2'],
    ['https://10.0.0.1:0', bound, 'https://10.0.0.1:1'],
    ['http://10.0.0.2:9', bound, 'http://10.0.0.2:9'],
    ['https://name:0', bound.slice(1), 'https://name:0'],
    ['unix://socket:0', ['unix://socket:5'], 'unix://socket:0'],
  ] as const) {
    assert.equal(withBoundPorts([parseMemberUrl(advertised)], listeners)[0]?.href, expected);
  }
});

test('a client of a member that listens on all addresses connects to the loopback address', () => {
  const clientUrls = ['http://0.0.0.0:1', 'http://:2', 'https://[::]:3', 'http://10.0.0.0:4'];
  const expected = ['http://127.0.0.1:1', 'http://127.0.0.1:2', 'https://[::1]:3', 'http://10.0.0.0:4'];
  assert.deepEqual(endpointsOf({ clientUrls }), expected);
});
