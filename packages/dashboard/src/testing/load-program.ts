// A client that causes load until it is stopped: node load-program.js ENDPOINT NAME [PASSWORD]
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { type Client, connect } from '@quorate/client';

const programs: Readonly<Record<string, (client: Client, round: number) => Promise<unknown>>> = {
  shop: (client) => client.get('/config/shop/banner'),
  registry: (client, round) => client.put(`/heartbeats/node-${round % 12}`, 'alive'),
  importer: (client, round) =>
    Promise.all([0, 1, 2, 3].map((part) => client.put(`/imports/orders/${round % 20}-${part}`, 'x'.repeat(4_000)))),
};

const [endpoint = '', user = '', password] = process.argv.slice(2);
const run = programs[user] ?? assert.fail(`there is no program ${user}`);
const client = connect(endpoint, password === undefined ? {} : { credentials: { user, password } });
console.log(`${user} runs`);
for (let round = 0; ; round++) {
  await setTimeout(user === 'importer' ? 50 : 100);
  // The program outlasts an outage and a slow start.
  await run(client, round).catch(() => {});
}
