// Lets one process at a time do a job. The condition protects the result, even if this process is suspended and loses
// the lock.
import { connect, op } from 'quorate/client';

const client = connect(process.argv[2] ?? 'http://127.0.0.1:2379');

async function writeReport(name) {
  await client.withLock('report', async (lock) => {
    const { succeeded } = await client
      .transaction()
      .if(lock.condition)
      .do(op.put('report', `written by ${name}`))
      .commit();
    console.log(`${name}: ${succeeded ? 'written' : 'another process has the lock now'}`);
  });
}

await Promise.all([writeReport('first'), writeReport('second')]);

const lock = await client.tryLock('report');
console.log('free now:', lock !== undefined);
await lock?.release();
await client.close();
