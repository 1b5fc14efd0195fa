// Restarts a member and a replica from their directories.
const assert = require('node:assert/strict');
const { mkdtempSync } = require('node:fs');
const { startReplica } = require('@quorate/replica');
const { freePorts } = require('@quorate/testing/network');
const { startQuorate } = require('quorate');

exports.checkRestarts = async () => {
  const folder = mkdtempSync('data-');
  const peers = { 1: `127.0.0.1:${await freePorts(1)}` };
  const value = 'é'.repeat(100_000);
  for (const round of [1, 2]) {
    const member = await startQuorate({ dataDir: `${folder}/member` });
    const client = member.client();
    const mirror = await client.mirror('key/');
    await mirror.waitFor((await client.put(`key/${round}`, value)).revision);
    assert.equal((await client.get('key/1')).value, value);
    await member.stop();

    const state = { count: 0 };
    const machine = {
      apply: () => ++state.count,
      snapshot: () => state,
      restore: (saved) => Object.assign(state, saved),
    };
    const replica = await startReplica({ id: 1, peers, dataDir: `${folder}/replica`, machine });
    assert.equal(await replica.propose({ value }), round);
    await replica.stop();
  }
};
