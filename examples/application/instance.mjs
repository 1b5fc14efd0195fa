// One instance of the application. Its argument is its name: a, b or c.
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { json as readJson } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { startQuorate } from 'quorate';
import { json } from 'quorate/client';

const names = ['a', 'b', 'c'];
const name = process.argv[2];
const { DATA = 'application-data', HTTP_PORTS = '8001,8002,8003', PEER_PORTS = '8011,8012,8013' } = process.env;
const defaults = { greeting: 'hello', intervalMs: 2000 };
const ttlSeconds = 5;

/** @param {string} ports @param {string} instance */
const urlOf = (ports, instance) => `http://127.0.0.1:${ports.split(',')[names.indexOf(instance)]}`;

// The first start waits for all three instances, and a later start for two.
const member = await startQuorate({
  dataDir: `${DATA}/${name}`,
  peerUrls: [urlOf(PEER_PORTS, name)],
  flags: { name, 'initial-cluster': names.map((one) => `${one}=${urlOf(PEER_PORTS, one)}`).join() },
  autopilot: true, // compacts the history, and repairs a member that has lost its directory
});
const client = member.client();

// A mirror is a copy in memory that follows all changes, and that stays readable during an outage.
const storedSettings = client.namespace('settings/', json());
const settingsMirror = await storedSettings.mirror('');
const instances = await client.namespace('instances/').mirror('');

/** @param {Iterable<{ key: string, value: unknown }>} mirror */
const valuesOf = (mirror) => Object.fromEntries([...mirror].map(({ key, value }) => [key, value]));
const settings = () => ({ ...defaults, ...valuesOf(settingsMirror) });

/**
 * Runs on one instance at a time.
 * @param {import('quorate/client').Leadership<string>} leadership
 */
async function writeReports(leadership) {
  // Unlike the signal, `isHeld` is also right directly after the process was suspended.
  while (leadership.isHeld) {
    const { greeting, intervalMs } = settings();
    const report = JSON.stringify({ greeting, from: name, token: leadership.token });
    appendFileSync(`${DATA}/reports.log`, `${report}\n`);
    console.log(report);
    await sleep(intervalMs, undefined, { signal: leadership.signal });
  }
}

const candidate = client.lead('reports', writeReports, { value: name, ttlSeconds });

/**
 * `PUT /NAME` changes a setting. Each response has the state of this instance.
 * @param {import('node:http').IncomingMessage} request
 * @returns {Promise<[status: number, body: unknown]>}
 */
async function handle(request) {
  if (request.method === 'PUT') {
    const setting = Object.entries(defaults).find(([key]) => request.url === `/${key}`);
    if (setting === undefined) return [404, 'There is no such setting.'];
    const [key, example] = setting;
    const value = await readJson(request).catch(() => undefined);
    if (typeof value !== typeof example) return [400, `Send a ${typeof example} in JSON.`];
    const { revision } = await storedSettings.put(key, value);
    await settingsMirror.waitFor(revision);
  }
  return [200, { name, runsJob: candidate.isLeader, settings: settings(), instances: valuesOf(instances) }];
}

const url = new URL(urlOf(HTTP_PORTS, name));
const server = createServer(async (request, response) => {
  const [status, body] = await handle(request).catch((error) => [503, error.message]);
  response.writeHead(status, { 'content-type': 'application/json' }).end(`${JSON.stringify(body)}\n`);
});
await once(server.listen(Number(url.port), url.hostname), 'listening');

// The key exists as long as this process does.
await client.register(`instances/${name}`, url.origin, { ttlSeconds, onChange() {} });
console.log(`${name} is process ${process.pid}, and serves ${url.origin}`);

// The stop ends the job and the registration, so another instance takes over at once.
await new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));
server.close();
await member.stop();
