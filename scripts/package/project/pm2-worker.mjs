// Counts its start in the cluster, and reports the count and the URL of its member in a file.
import { appendFileSync } from 'node:fs';
import { client, member } from './database.mjs';

let count;
await client.update('starts', (value = '0') => {
  count = Number(value) + 1;
  return String(count);
});
appendFileSync('starts.txt', `${count} ${member.clientUrls[0]}\n`);
