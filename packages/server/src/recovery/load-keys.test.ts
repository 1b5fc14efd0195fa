import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadKeys, readContents } from '@quorate/recovery';
import { layoutOf } from '@quorate/storage';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { put } from '../testing/local-cluster.ts';
import { databasePath, Machine } from '../testing/machine.ts';
import { memberDeps } from '../testing/member-deps.ts';
import { repairConfigOf } from './repair-config.ts';

test('a recovery counts the writes after the last checkpoint, and does not change the database', async () => {
  const machine = new Machine();
  await machine.run((client) => client.put([['a', '1']]));
  const member = await machine.open();
  await member.start();
  for (const key of ['a', 'b', 'c']) await put(member, key, '2');
  member.store.backend.abandon();
  await member.stop();
  const before = await machine.disk.readFile(databasePath);
  assert.match(await machine.recover(), /keys +3 at revision 5\n.*the database lacks/);
  assert.deepEqual(await machine.disk.readFile(databasePath), before);

  const [deps, layout] = [memberDeps(machine.disk), layoutOf('/data')];
  const config = makeConfig(parseArguments(machine.flags));
  const { newest } = await loadKeys(deps, repairConfigOf(config), layout, await readContents(deps, layout));
  await machine.read();
  const { revision, hashOfRecords } = (await readContents(deps, layout)).database ?? assert.fail();
  assert.deepEqual(newest?.committed, { revision, compactRevision: 0, hashOfRecords });
});
