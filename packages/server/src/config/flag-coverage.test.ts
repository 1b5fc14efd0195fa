import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeConfig } from './config.ts';
import { flags } from './flag-table.ts';
import { parseArguments } from './parse.ts';
import { unsupportedFlags } from './unsupported-flags.ts';

/** These flags have no effect, for the reason beside them. */
const withoutEffect: ReadonlyMap<string, string> = new Map([
  ['backend-bbolt-freelist-type', 'the form of the free list in memory is our own; on disk there is one'],
  ['socket-reuse-address', 'Node.js sets SO_REUSEADDR on every listener'],
]);

const packages = join(import.meta.dirname, '../../..');

/** Returns all code that may read a flag, without the tests and the flag tables. */
function sources(): string {
  const texts: string[] = [];
  for (const root of ['server/src', 'cli/src']) {
    for (const name of readdirSync(join(packages, root), { recursive: true }) as string[]) {
      if (!name.endsWith('.ts') || name.endsWith('.test.ts') || /(?:flag-table|legacy-flags)\.ts$/.test(name)) continue;
      texts.push(readFileSync(join(packages, root, name), 'utf8'));
    }
  }
  return texts.join('\n');
}

test('each flag has an effect, is rejected with a reason, or has a reason for having no effect', () => {
  const code = sources();
  const unused = flags
    .filter(({ status }) => status !== 'hidden' && status !== 'removed')
    .map(({ name }) => name)
    .filter((name) => !code.includes(`'${name}'`) && !withoutEffect.has(name));
  assert.deepEqual(unused, []);
  for (const name of withoutEffect.keys()) assert.ok(!code.includes(`'${name}'`), `${name} is read`);
});

test('an unsupported flag is rejected only if it is on', () => {
  for (const [name, reason] of unsupportedFlags) {
    const message = `--${name} is not supported: ${reason}`;
    assert.throws(() => makeConfig(parseArguments([`--${name}`])), { message });
    makeConfig(parseArguments([`--${name}=false`]));
  }
});
