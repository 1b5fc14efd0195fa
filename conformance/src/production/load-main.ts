// Runs a load in a machine of the lab. Each line of input asks for further requests, and its end stops the load.
import { createInterface } from 'node:readline';
import { filesOf, Load } from './load.ts';
import type { LoadPlan } from './machines.ts';

const { urls, password, isPerMember } = JSON.parse(process.argv[2] ?? '') as LoadPlan;
const folder = 'cluster/users/root';
const options = password === undefined ? { tls: filesOf(folder) } : { credentials: { user: 'root', password } };
const load = new Load();
if (isPerMember) for (const url of urls) load.addWriter([url], options).addHandshakes(url, folder);
else load.addWriter(urls, options);
const count = await load.during(async () => {
  for await (const line of createInterface(process.stdin)) {
    await load.advance();
    console.log(line);
  }
});
console.log(`${count} requests`);
