// Defines what the fragments of the client's README take for granted, and runs one of them.
import { readFileSync, writeFileSync } from 'node:fs';
import * as exported from 'quorate/client';

const [file, endpoint] = process.argv.slice(2);
const code = readFileSync(file, 'utf8');
const client = exported.connect(endpoint);
Object.assign(globalThis, exported, { client, password: 'secret', report: {}, upload: async () => {} });
for (const name of code.match(/[\w-]+\.pem/g) ?? []) writeFileSync(name, '');

// A loop over a watch never ends. It works if it prints an event.
const [, prefix] = /of client\.watch\(\{ prefix: '([^']*)'/.exec(code) ?? [];
if (prefix !== undefined) {
  console.log = () => process.exit();
  setInterval(() => client.put(`${prefix}key`, '1'), 50);
}
await import(`./${file}`);
process.exit();
