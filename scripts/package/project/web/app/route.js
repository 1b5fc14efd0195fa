import { startQuorate } from 'quorate';
import { getClient, version } from '../database.js';
import { changeJob } from '../second-copy.js';

const actions = {
  version: () => version,
  changeJob,
  async visit() {
    const client = await getClient();
    await client.update('visits', (value = '0') => String(Number(value) + 1));
    return (await client.get('visits')).value;
  },
  startAgain: () => startQuorate({ dataDir: './data' }).catch((error) => error.message),
  async useThreads() {
    const client = await getClient();
    // Another thread hashes the password.
    await client.auth.addUser(crypto.randomUUID(), 'secret');
    const member = await startQuorate({ inMemory: true, worker: true });
    const { status } = await fetch(`${member.clientUrls[0]}/dashboard/`);
    await member.stop();
    return status;
  },
  // The bundler must also compile the other modules.
  importAll: () =>
    Promise.all([
      import('quorate/backup'),
      import('quorate/client'),
      import('quorate/config'),
      import('quorate/raft'),
      import('quorate/replica'),
      import('quorate/testing'),
    ]),
};

export async function GET(request) {
  return Response.json(await actions[new URL(request.url).searchParams.get('action')]());
}
