import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { freePorts } from './free-ports.ts';

test('free ports are not given twice, and are below those that the system assigns', async () => {
  const ports = [...(await freePorts(100)), ...(await freePorts(100))];
  assert.equal(new Set(ports).size, 200);
  for (const port of ports) {
    assert.ok(port < 32_768, `port ${port}`);
    const server = createServer().listen(port, '127.0.0.1');
    await once(server, 'listening');
    await once(server.close(), 'close');
  }
});
