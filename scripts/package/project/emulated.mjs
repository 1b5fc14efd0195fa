// Adds to the data in a directory, after it has checked what earlier runs have stored, maybe on another processor.
import assert from 'node:assert/strict';
import { startQuorate } from 'quorate';

const [dataDir, runs] = process.argv.slice(2);
const textOf = (run) => `${run} `.repeat(20_000);
const repairs = [];
const note = (message) => /damage|heal|incomplete/.test(message) && repairs.push(message);
const member = await startQuorate({ dataDir, logger: { debug() {}, info() {}, warn: note, error: note } });
const client = member.client({ timeoutMs: 120_000 });
for (let run = 0; run < Number(runs); run++) assert.equal((await client.get(`run/${run}`))?.value, textOf(run));
await client.put(`run/${runs}`, textOf(runs), { lease: await client.leases.grantOnce(3600) });
await member.stop();
assert.deepEqual(repairs, []);
