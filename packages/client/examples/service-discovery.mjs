// Registers instances of a service. An instance disappears when its process ends, or when it cannot reach the cluster
// any more.
import { connect } from '@quorate/client';

const endpoint = process.argv[2] ?? 'http://127.0.0.1:2379';

async function register(address) {
  const client = connect(endpoint);
  const lease = await client.grantLease(10);
  await client.put(`services/mail/${address}`, address, { lease });
  // A program that runs for long registers again after a lost lease.
  lease.signal.addEventListener('abort', () => console.log(`${address} is gone`));
  return client;
}

const [first, second] = [await register('10.0.0.1:25'), await register('10.0.0.2:25')];

const client = connect(endpoint);
const instances = await client.mirror('services/mail/');
const show = () => console.log('instances:', [...instances].map(({ value }) => value).join(', '));
show();
await first.close(); // This revokes the lease.
for await (const _revision of instances.updates()) if (instances.size === 1) break;
show();
await second.close();
await client.close();
