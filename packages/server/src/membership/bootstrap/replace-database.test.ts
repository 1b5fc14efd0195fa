import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred, MemoryDisk, nextTurn, noMetrics, SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { makeConfig } from '../../config/config.ts';
import { parseArguments } from '../../config/parse.ts';
import { openDatabase, replaceDatabase } from './open-database.ts';

/** Returns a disk on which a defragmentation waits at the end of its copy. */
function newSlowDisk() {
  const [copying, mayContinue] = [new Deferred(), new Deferred()];
  const disk = new MemoryDisk({
    settle: (operation, path) => {
      if (operation !== 'sync' || !path.endsWith('.defragment')) return undefined;
      copying.resolve();
      return mayContinue.promise;
    },
  });
  const clock = new NodeClock();
  const deps = { disk, clock, logger: silentLogger, metrics: noMetrics, random: new SeededRandom(1), onFatal() {} };
  const waitSomeTurns = async () => {
    for (let turns = 0; turns < 10; turns++) await nextTurn(clock);
  };
  return { deps, config: makeConfig(parseArguments([])), copying, mayContinue, waitSomeTurns };
}

test('a second defragmentation begins its copy only after the first one has ended', async () => {
  const { deps, config, copying, mayContinue, waitSomeTurns } = newSlowDisk();
  const backend = await openDatabase(deps, config, '/db');
  const first = backend.defragment();
  await copying.promise;
  const created = deps.disk.operations('create');
  const second = backend.defragment();
  await waitSomeTurns();
  assert.equal(deps.disk.operations('create'), created);
  mayContinue.resolve();
  await Promise.all([first, second]);
  await backend.close();
});

test('a running defragmentation does not replace the database of a snapshot', async () => {
  const { deps, config, copying, mayContinue, waitSomeTurns } = newSlowDisk();
  const received = await openDatabase(deps, config, '/received');
  received.setConsistentIndex(7, 2);
  await received.close();
  const old = await openDatabase(deps, config, '/db');
  const defragmented = old.defragment().catch(() => undefined);
  await copying.promise;
  const replaced = replaceDatabase(deps, config, old, '/received', '/db');
  await waitSomeTurns();
  mayContinue.resolve();
  await defragmented;
  await (await replaced).close();
  await old.close();
  const reopened = await openDatabase(deps, config, '/db');
  assert.equal(reopened.consistentIndex, 7);
  await reopened.close();
});
