import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import type { HttpRequest, HttpResponse } from '@quorate/gateway';
import { metadataOf } from '@quorate/transport';
import { http2Handler } from './http2-handler.ts';

function exchange(authority: string, certificate: object | null = null) {
  const sent: string[] = [];
  const textOf = (value: unknown) => (value instanceof Uint8Array ? `<${Buffer.from(value)}>` : String(value));
  const record =
    (name: string) =>
    (...given: unknown[]) =>
      sent.push([name, ...given.map(textOf)].join(' ').replace(/date,.* GMT/, 'date'));
  const response = Object.fromEntries(['send', 'begin', 'write', 'end', 'fail'].map((name) => [name, record(name)]));
  const headers = metadataOf({ metadata: [['host', 'header'] as const, ['x-a', 'b'] as const] });
  const request = { method: 'GET', path: '/health?a=b', authority, headers, peer: { secure: true, certificate } };
  let found: { request: HttpRequest; response: HttpResponse } | undefined;
  http2Handler((request, response) => {
    found = { request, response };
  })(double(request), double(response));
  return { ...(found ?? assert.fail()), sent };
}

test('the authority of an HTTP/2 request is its host, unless it is empty', () => {
  for (const [authority, host, entries] of [
    ['name', 'name', 'host,name,host,header,x-a,b'],
    ['', 'header', 'host,header,x-a,b'],
  ] as const) {
    const { headers, target } = exchange(authority).request;
    const found = [headers.get('host'), headers.get('x-a'), String([...headers.entries()]), target];
    assert.deepEqual(found, [host, 'b', entries, '/health?a=b']);
  }
});

test('only a verified certificate gives a request its common name', () => {
  const certificates = [{ verified: true, commonName: 'root' }, { verified: false, commonName: 'root' }, null];
  assert.deepEqual(
    certificates.map((certificate) => exchange('', certificate).request.commonName),
    ['root', '', ''],
  );
});

test('an HTTP/2 response has bytes, header names in lower case, and a date', () => {
  const { response, sent } = exchange('');
  response.send(200, [['X-A', 'B']], 'text');
  response.begin(404, []);
  response.write('more');
  response.abort();
  assert.deepEqual(sent, ['send 200 x-a,B,date <text>', 'begin 404 date', 'write <more>', 'fail 13 ']);
});
