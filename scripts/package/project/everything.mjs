// Uses all that the package `quorate` gives. It has no `await` at the top, so that it can be bundled as CommonJS too.
import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { startQuorate } from 'quorate';
import { Client } from 'quorate/client';
import { MemoryStorage } from 'quorate/raft';
import { startTestCluster } from 'quorate/testing';

async function main() {
  assert.equal(new MemoryStorage().lastIndex(), 0);
  const dataDir = mkdtempSync('data-');
  const member = await startQuorate({ dataDir });
  assert.ok(member.client() instanceof Client);
  await member.client().put('a', '1');
  await member.client().auth.addUser('ann', 'secret');
  assert.match(await (await fetch(`${member.clientUrls[0]}/dashboard/`)).text(), /app\.js/);
  await member.stop();

  const starting = startQuorate({ dataDir, worker: true });
  if (process.argv.includes('--bundled')) await assert.rejects(starting, /mark quorate as external/);
  else {
    const again = await starting;
    assert.equal((await again.client().get('a')).value, '1');
    await again.stop();
  }

  const cluster = await startTestCluster({ members: 3 });
  const client = cluster.connect();
  assert.ok(client instanceof Client);
  await client.put('b', '2');
  await (await cluster.leader()).kill();
  assert.equal((await client.get('b')).value, '2');
  await cluster.stop();
}

process.exitCode = 1;
main().then(() => {
  process.exitCode = 0;
});
