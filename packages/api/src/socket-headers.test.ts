import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headersOfProtocols, protocolsOfHeaders } from './socket-headers.ts';

test('each printable character of a header arrives, in subprotocols that are valid tokens', () => {
  const value = String.fromCharCode(...Array.from({ length: 95 }, (_, i) => 32 + i));
  const protocols = protocolsOfHeaders({ Authorization: value });
  for (const protocol of protocols) assert.match(protocol, /^[\w!#$%&'*+.^`|~-]+$/);
  assert.deepEqual(headersOfProtocols(protocols.join(', ')), new Map([['authorization', value]]));
});

test('subprotocols carry no other headers and no line ends', () => {
  const protocols = protocolsOfHeaders({ 'x-forwarded-for': 'a', origin: 'b', authorization: 'c\r\nd: e' });
  assert.deepEqual(headersOfProtocols([...protocols, 'plain', '.%'].join()), new Map());
  for (const other of [undefined, '', 'Bearer, quorate-headers']) assert.equal(headersOfProtocols(other), undefined);
});
