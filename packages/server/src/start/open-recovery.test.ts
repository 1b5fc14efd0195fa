import assert from 'node:assert/strict';
import { chownSync, mkdirSync, readdirSync, statSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { CleanupStack, silentLogger } from '@quorate/base';
import { removeScratchDir, scratchDir } from '@quorate/harness';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import type { MemberRecoveryOptions } from '../recovery/member-recovery.ts';
import { keepSnapshot, planOf, singleMember } from '../recovery/testing/examine.ts';
import { databasePath } from '../testing/machine.ts';
import { openRecovery } from './open-recovery.ts';

const skip = process.platform === 'win32' && 'this test needs unix sockets';

function setUp(t: TestContext) {
  const [root, cleanup] = [scratchDir('recovery'), new CleanupStack()];
  t.after(() => cleanup.close().finally(() => removeScratchDir(root)));
  const open = (options: MemberRecoveryOptions, ...flags: string[]) => {
    const own = ['--name=a', `--data-dir=${root}/data`, `--initial-advertise-peer-urls=unix://${root}/peer`];
    const config = makeConfig(parseArguments([...own, ...flags]));
    return openRecovery({ logger: silentLogger, withMembership: () => assert.fail() }, config, options, cleanup);
  };
  return { root, open };
}

test('a recovery follows links to its directory, shows the last change, and makes no certificate there', {
  skip,
}, async (t) => {
  const { root, open } = setUp(t);
  for (const name of ['data', 'other'])
    for (const part of ['snap', 'wal']) mkdirSync(`${root}/${name}/member/${part}`, { recursive: true });
  symlinkSync(`${root}/data`, `${root}/link`);
  const segment = 'wal/0000000000000000-0000000000000000.wal';
  for (const [name, seconds] of Object.entries({ 'snap/db': 10, [segment]: 20, 'wal/0.tmp': 30 })) {
    writeFileSync(`${root}/data/member/${name}`, '');
    utimesSync(`${root}/data/member/${name}`, seconds, seconds);
  }
  const compared = ['link', 'other', 'missing'].map((name) => ({ path: `${root}/${name}` }));
  const findings = await (await open({ compared, isDryRun: true }, '--peer-auto-tls')).examine();
  assert.deepEqual(
    findings.compared.map((copy) => [copy === findings.own, copy.modifiedMs]),
    [
      [true, 20_000],
      [false, undefined],
      [false, undefined],
    ],
  );
  assert.deepEqual(readdirSync(`${root}/data`), ['member']);
});

test('root gives the restored files to the owner of the directory, or else to the user of the service', {
  skip: skip || (process.geteuid?.() !== 0 && 'this test needs root'),
}, async (t) => {
  const serviceUser = { uid: 65_534, gid: 65_534 };
  for (const [directoryUid, expected] of [
    [0, serviceUser.uid],
    [65_533, 65_533],
  ] as const) {
    const { root, open } = setUp(t);
    mkdirSync(`${root}/data`);
    chownSync(`${root}/data`, directoryUid, directoryUid);
    writeFileSync(`${root}/saved.db`, await (await singleMember()).disk.readFile(databasePath));
    const recovery = await open({ ...keepSnapshot(`${root}/saved.db`), serviceUser });
    const findings = await recovery.examine();
    await recovery.carryOut(findings, planOf(findings));
    assert.deepEqual([statSync(`${root}/data`).uid, statSync(root + databasePath).uid], [expected, expected]);
  }
});
