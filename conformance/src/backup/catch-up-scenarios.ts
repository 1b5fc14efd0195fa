import assert from 'node:assert/strict';
import type { Machine } from '../autopilot/machine.ts';
import type { BackupSite } from './backup-site.ts';
import { save } from './progress.ts';
import { request, write } from './requests.ts';
import type { BackupScenario } from './scenario.ts';

const keyCount = 200_000;
const putsPerTransaction = 2_000;
const catchUpMsMax = 30_000;

/** The puts on each side of the delete. The job reads more than 16 revisions in another way than fewer. */
interface Surroundings {
  readonly count: number;
  readonly valueBytes: number;
}

async function fill(machine: Machine): Promise<void> {
  for (let first = 0; first < keyCount; first += putsPerTransaction) {
    const success = Array.from({ length: putsPerTransaction }, (_, index) => ({
      request_put: { key: Buffer.from(`key/${first + index}`), value: Buffer.from('value') },
    }));
    await request(machine, 'KV.Txn', { success });
  }
}

async function putFillers(machine: Machine, { count, valueBytes }: Surroundings): Promise<void> {
  for (let index = 0; index < count; index++) {
    await request(machine, 'KV.Put', { key: Buffer.from('filler'), value: Buffer.alloc(valueBytes, `value ${index}`) });
  }
}

async function catchUp(site: BackupSite, surroundings: Surroundings): Promise<void> {
  const machine = await site.startSingle(`--max-txn-ops=${putsPerTransaction}`);
  await fill(machine);
  const before = await site.startJob(machine);
  const { timeline } = await save(before, machine, 'before');
  await before.stop();
  await putFillers(machine, surroundings);
  const { deleted } = await request(machine, 'KV.DeleteRange', {
    key: Buffer.from('key/'),
    range_end: Buffer.from('key0'),
  });
  assert.equal(Number(deleted), keyCount);
  await putFillers(machine, surroundings);
  const revision = await write(machine, 'after');
  const job = await site.startJob(machine);
  assert.equal((await job.whenSaved(revision, catchUpMsMax)).timeline, timeline);
  await job.stop();
  assert.deepEqual(await site.target.export('key'), { key: 'after' });
}

export const catchUpScenarios: readonly BackupScenario[] = [
  {
    name: 'stalls: the job catches up with a delete of 200,000 keys between small values',
    run: (site) => catchUp(site, { count: 20, valueBytes: 10 }),
  },
  {
    name: 'stalls: the job catches up with a delete of 200,000 keys between 300 MB of values',
    // etcd sends 1,000 revisions at once. With this count the delete begins a response, and fills its first fragment.
    run: (site) => catchUp(site, { count: 1000, valueBytes: 150_000 }),
  },
];
