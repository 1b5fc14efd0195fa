// Next.js gives the page and the route their own copies of the package, while both use one client.
import { ConflictError, compare, json, op } from 'quorate/client';
import { getClient } from './database.js';

const validate = ({ visits, timeout }) => ({ value: { visits, timeout: timeout * 1000 } });

export async function changeJob() {
  const client = await getClient();
  await client.put('job', '{"visits":0,"timeout":2,"owner":"ann","id":1234567890123456789}');
  const jobs = client.withValues(json({ '~standard': { version: 1, vendor: 'test', validate } }));
  await jobs.update('job', (job) => ({ ...job, visits: 1 }));
  const { results } = await client.transaction().if(compare.exists('job')).do(op.get('job')).commit();
  const isConflict = await client.put('job', '', { ifRevision: 0 }).catch((error) => error instanceof ConflictError);
  return `${results[0].value.replaceAll('"', '')} ${isConflict}`;
}
