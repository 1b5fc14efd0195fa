// Registers instances of a service. An instance disappears when its process ends or cannot reach the cluster, and
// returns after an outage.
import { connect } from 'quorate/client';

const client = connect(process.argv[2] ?? 'http://127.0.0.1:2379');
const register = (address) =>
  client.register(`services/mail/${address}`, address, { onChange: (state) => console.log(`${address}: ${state}`) });

const first = await register('10.0.0.1:25');
await register('10.0.0.2:25');

const instances = await client.mirror('services/mail/');
const show = () => console.log('instances:', [...instances].map(({ value }) => value).join(', '));
show();
await first.close(); // This deletes the key.
if (instances.size > 1) for await (const _revision of instances.updates()) if (instances.size === 1) break;
show();
await client.close();
