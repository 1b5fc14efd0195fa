import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseMemberUrl } from '@quorate/text-formats';
import { withBoundPorts } from './bound-ports.ts';
import { endpointsOf } from './with-clients.ts';

test('an advertised port 0 becomes the port of a listener with its scheme, preferably on its host', () => {
  const bound = ['https://10.0.0.2:1', 'http://10.0.0.1:2', 'http://10.0.0.2:3'];
  for (const [name, advertised, listeners, expected] of [
    ['a listener on the same host', 'http://10.0.0.2:0', bound, 'http://10.0.0.2:3'],
    ['no listener on the same host', 'http://name:0', bound, 'http://name:2'],
    ['the scheme counts before the host', 'https://10.0.0.1:0', bound, 'https://10.0.0.1:1'],
    ['a port other than 0', 'http://10.0.0.2:9', bound, 'http://10.0.0.2:9'],
    ['no listener with the scheme', 'https://name:0', bound.slice(1), 'https://name:0'],
    ['a Unix socket', 'unix://socket:0', ['unix://socket:5'], 'unix://socket:0'],
  ] as const) {
    assert.equal(withBoundPorts([parseMemberUrl(advertised)], listeners)[0]?.href, expected, name);
  }
});

test('a client of a member that listens on all addresses connects to the loopback address', () => {
  const clientUrls = ['http://0.0.0.0:1', 'http://:2', 'https://[::]:3', 'http://10.0.0.0:4'];
  const expected = ['http://127.0.0.1:1', 'http://127.0.0.1:2', 'https://[::1]:3', 'http://10.0.0.0:4'];
  assert.deepEqual(endpointsOf({ clientUrls }), expected);
});
