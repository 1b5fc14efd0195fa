import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refusal } from './access.ts';

test('only the own page may use the connection to the cluster', () => {
  for (const headers of [
    { host: 'localhost:2390' },
    { host: '127.0.0.1:2390', origin: 'http://127.0.0.1:2390' },
    { host: '[::1]:2390', origin: 'http://[::1]:2390' },
  ]) {
    assert.equal(refusal({ headers }), undefined, JSON.stringify(headers));
  }
  assert.match(refusal({ headers: { host: 'evil.example:2390' } }) ?? '', /is not this computer/);
  for (const origin of ['http://evil.example', 'null'])
    assert.match(refusal({ headers: { host: 'localhost:2390', origin } }) ?? '', /other web pages/, origin);
});
