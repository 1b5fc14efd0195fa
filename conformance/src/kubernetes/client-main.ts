// The program of the pods in clients.ts. The arguments are `writer` or `stranger`, and the domain of the release.
import { once } from 'node:events';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@quorate/client';

const [role, domain] = process.argv.slice(2);

/** Prints the key, the revision and the time of each acknowledged write. */
async function write(): Promise<void> {
  const credentials = { user: 'root', password: String(process.env.PASSWORD).trim() };
  const client = connect(`https://quorate.${domain}:2379`, { credentials, tls: { ca: '/client/ca.crt' } });
  for (let i = 0; ; i++, await sleep(250)) {
    const result = await client.put(`written/${i}`, '').catch(() => undefined);
    console.log(result === undefined ? 'failed' : `written/${i} ${result.revision} ${Date.now()}`);
  }
}

/** Prints the response to each write without a user. It needs no CA, so it can begin before the install. */
async function writeAnonymously(host: string): Promise<void> {
  const options = { host, port: 2379, method: 'POST', path: '/v3/kv/put', rejectUnauthorized: false };
  for (; ; await sleep(500)) {
    const sent = request({ ...options, signal: AbortSignal.timeout(5_000) }).on('error', () => {});
    await once(sent.end(JSON.stringify({ key: btoa('stranger') })), 'response')
      .then(async ([response]) => console.log(response.statusCode, (await text(response)).trim()))
      .catch(() => {});
  }
}

// The names of the pods also lead to members that are not ready.
const hosts = ['quorate', ...[0, 1, 2, 3, 4].map((ordinal) => `quorate-${ordinal}.quorate-members`)];
await (role === 'writer' ? write() : Promise.all(hosts.map((host) => writeAnonymously(`${host}.${domain}`))));
