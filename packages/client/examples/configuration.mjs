// Keeps the configuration of a program up to date. Reads are synchronous, because the keys are in memory.
import { connect } from 'quorate/client';

const client = connect(process.argv[2] ?? 'http://127.0.0.1:2379');
await client.put('config/limit', '10');

const config = await client.mirror('config/');
console.log('limit at the start:', config.get('config/limit')?.value);

config.subscribe((changes) => {
  for (const { key, current, previous } of changes) {
    console.log(`${key} has changed from ${previous?.value} to ${current?.value}`);
  }
});

const { revision } = await client.put('config/limit', '20');
await config.waitFor(revision); // This program reads its own write.
console.log('limit now:', config.get('config/limit')?.value);
await client.close();
