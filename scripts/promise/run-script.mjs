// Runs an example or a block of a page. Only its addresses are replaced, with free ports on the loopback interface.
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Child, freePorts, waitUntil } from '@quorate/harness';
import { runBlock } from '../package/readmes.mjs';

/** `runBlock` replaces the default endpoint with that of a member. */
const address = /(?<![\w.])(?!(?:127\.0\.0\.1|localhost):2379)[a-z\d][\w.]*:\d{4}\b/g;
/** Matches a program whose reader starts three copies, and tells each copy its number. */
const numbersCopy = /NODE_APP_INSTANCE|id = (?:Number\()?process\.argv\[2\]/;
const timeoutMs = 60_000;

/** @param {string} code */
async function withFreePorts(code) {
  const addresses = [...new Set(code.match(address))];
  const ports = await freePorts(addresses.length);
  return code
    .replace(address, (one) => `127.0.0.1:${ports[addresses.indexOf(one)]}`)
    .replace(/\.listen\([^,)]+/g, '.listen(0');
}

/**
 * The copies never end. A copy works when it reaches the end of its code, or prints a response to a line of input.
 * @param {string} folder
 * @param {string} code
 */
async function runCopies(folder, code) {
  writeFileSync(join(folder, 'copy.mjs'), `${code}\nconsole.log('started');\n`);
  const copies = [0, 1, 2].map((index) => {
    const env = { NODE_APP_INSTANCE: String(index) };
    return new Child(process.execPath, ['copy.mjs', String(index + 1)], { cwd: folder, env });
  });
  await waitUntil('the output of three copies', timeoutMs, () => {
    const ended = copies.find((copy) => copy.exit !== undefined);
    if (ended !== undefined) throw new Error(`a copy has ended with ${ended.exit}: ${ended.log}`);
    const silent = copies.filter((copy) => copy.stdout === '');
    for (const copy of silent) copy.process.stdin.write('input\n');
    return silent.length === 0;
  }).finally(() => Promise.all(copies.map((copy) => copy.stop())));
}

/**
 * Rejects if the script fails.
 * @param {string} parent a folder in the checkout, so that the script finds today's packages
 * @param {string} code JavaScript
 * @param {import('@quorate/testing').TestCluster} cluster
 */
export async function runScript(parent, code, cluster) {
  const [folder, local] = [mkdtempSync(join(parent, 'script-')), await withFreePorts(code)];
  await (numbersCopy.test(code) ? runCopies(folder, local) : runBlock(folder, local, cluster));
}
