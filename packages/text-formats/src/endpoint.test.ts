import assert from 'node:assert/strict';
import { test } from 'node:test';
import { endpointAddress } from './endpoint.ts';

test('endpointAddress accepts addresses and URLs, also with the quotes and spaces of a list', () => {
  for (const [endpoint, address] of [
    ['127.0.0.1:2379', '127.0.0.1:2379'],
    ['http://127.0.0.1:2379/', '127.0.0.1:2379'],
    ['HTTPS://a.example:2379', 'a.example:2379'],
    [' "http://[::1]:2379"', '[::1]:2379'],
    ["a:1'", 'a:1'],
    ['unix:///run/etcd.sock', 'unix:/run/etcd.sock'],
    ['unixs:run/etcd.sock', 'unix:run/etcd.sock'],
    ['a.example', undefined],
    ['http://a.example/', 'a.example:80'],
    ['https://[::1]', '[::1]:443'],
    [':2379', 'localhost:2379'],
    ['dns:///a.example:2379', 'a.example:2379'],
    ['dns:///a.example', 'a.example:443'],
    ['http://', undefined],
    ['http://a:1/path', undefined],
    ['a:port', undefined],
    ['', undefined],
  ] as const) {
    assert.equal(endpointAddress(endpoint), address, endpoint);
  }
});
