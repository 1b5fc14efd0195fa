import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { clientRows } from './client-rows.ts';

/** `npm run docs` generates this page from the declarations of the client. */
const reference = readFileSync(new URL('../../../docs/reference/api/client.md', import.meta.url), 'utf8');

/** Lists the functions, and the methods of the classes and constants. Getters only return what the client has. */
function publicCalls(): string[] {
  const exported = reference.slice(0, reference.indexOf('\n## Types'));
  const functions = Array.from(exported.matchAll(/^function (\w+)/gm), ([, name = '']) => name);
  const methods = [...exported.matchAll(/^(?:class|const) (\w+).*\{\n([\s\S]*?)^\}/gm)].flatMap(
    ([, owner, body = '']) =>
      Array.from(body.matchAll(/^ {2}(?:readonly )?([\w.[\]]+)(?:: )?[(<]/gm), ([, name]) => `${owner}.${name}`),
  );
  return [...new Set([...functions, ...methods])];
}

const withoutRow = [
  // These calls send nothing, or have the same code as `close`.
  /\.(constructor|toJSON|\[Symbol\.asyncDispose\])$|^errorOfStatus$/,
  // Only the client itself calls these methods.
  /^Leases\.(grant|close)$|^Watch\.(checkHistory|createRequest|on[A-Z]\w+)$/,
];
const covered = new Set(clientRows.flatMap(({ covers }) => covers));

test('each public call of the client has a row', () => {
  const lacking = publicCalls().filter((call) => !covered.has(call) && !withoutRow.some((rule) => rule.test(call)));
  assert.deepEqual(lacking, []);
});

test('the rows name only calls that the reference has', () => {
  assert.deepEqual([...covered.difference(new Set(publicCalls()))], []);
});
