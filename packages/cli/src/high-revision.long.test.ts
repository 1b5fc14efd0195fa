import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  commandOf,
  fileDigests,
  launch,
  prepareServer,
  run,
  scratchDir,
  serverProgram,
  skipWithout,
  toolProgram,
} from '@quorate/harness';
import { startQuorate } from 'quorate';

const [etcdctl, etcdutl] = [toolProgram('etcdctl', '3.7'), toolProgram('etcdutl', '3.7')];
const skip = skipWithout(serverProgram('etcd37'), etcdctl, etcdutl);
const quorate = (...args: string[]) => run(commandOf(serverProgram('quorate')), args);

test('the doctor, a start and recover refuse a revision of 2^56, and change no file', { skip }, async (t) => {
  const folder = scratchDir('high-revision');
  const [snapshot, dataDir] = [join(folder, 'snapshot.db'), join(folder, 'data')];
  const source = await launch(await prepareServer('etcd37'));
  t.after(() => source.kill());
  await run(commandOf(etcdctl), [`--endpoints=${source.endpoint}`, 'snapshot', 'save', snapshot]);
  const bump = [`--bump-revision=${2n ** 56n}`, '--mark-compacted'];
  await run(commandOf(etcdutl), ['snapshot', 'restore', snapshot, `--data-dir=${dataDir}`, ...bump]);
  const etcd = await launch(await prepareServer('etcd37', { dataDir }));
  t.after(() => etcd.kill());
  await run(commandOf(etcdctl), [`--endpoints=${etcd.endpoint}`, 'put', 'key', 'value']);
  const doctor = await quorate('ctl', 'doctor', '--move', `--endpoints=${etcd.endpoint}`);
  assert.match(doctor.stdout, /has reached\s+2\^53/);
  assert.doesNotMatch(doctor.stdout, /recover/);
  await etcd.stop();

  const before = fileDigests(dataDir);
  for (const flags of [{}, { autopilot: true }, { 'continue-after-damage': true }, { 'force-new-cluster': true }]) {
    const start = startQuorate({ dataDir, flags }).then((member) => member.stop());
    await assert.rejects(start, { code: 'member/revision-too-high' });
  }
  const recovery = await quorate('recover', '--yes', `--data-dir=${dataDir}`);
  assert.notEqual(recovery.exit, 0);
  assert.match(recovery.stdout + recovery.stderr, /has the revision 720575940379279\d\d,/);
  assert.deepEqual(fileDigests(dataDir), before);
});
