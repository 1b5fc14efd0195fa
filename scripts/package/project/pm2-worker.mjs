// Counts its start in the cluster, and then writes keys. It reports both in files.
import { appendFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { client, member } from './database.mjs';

async function countStart() {
  const { value } = await client.update('starts', (count = '0') => String(Number(count) + 1));
  appendFileSync('starts.txt', `${value} ${member.clientUrls[0]}\n`);
}

async function write(number) {
  await client.put(`writes/${process.pid}-${number}`, '');
  appendFileSync('writes.txt', `writes/${process.pid}-${number} ${Date.now()}\n`);
}

// Another worker may stop at this moment.
await countStart().catch(countStart);
for (let number = 0; ; number++) await Promise.allSettled([write(number), setTimeout(20)]);
