// Counts how `update` handles the ordinary edits of src/testing/edit-table.ts, in this checkout and in other built
// ones.
//
//     node packages/client/scripts/count-edits.mjs [CHECKOUT...]
import { resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { startTestCluster } from '@quorate/testing';
import { edits, outcomeOf } from '../dist/testing/edit-table.js';

const cluster = await startTestCluster();
for (const checkout of [...process.argv.slice(2), fileURLToPath(new URL('../../..', import.meta.url))]) {
  const { connect, json } = await import(pathToFileURL(resolve(checkout, 'packages/client/dist/index.js')).href);
  const client = connect(cluster.endpoints);
  /** @type {Record<string, string[]>} */
  const names = { right: [], refused: [], wrong: [] };
  for (const edit of edits) {
    await client.put('key', JSON.stringify(edit.stored));
    const update = client.withValues(json(edit.schema)).update('key', edit.change);
    const stored = await update.then(
      async () => JSON.parse((await client.get('key')).value),
      () => undefined,
    );
    names[outcomeOf(edit, stored)].push(edit.name);
  }
  console.log(checkout);
  for (const [outcome, all] of Object.entries(names))
    console.log(`  ${all.length} ${outcome}${outcome === 'right' ? '' : all.map((name) => `\n    ${name}`).join('')}`);
  await client.close();
}
await cluster.stop();
