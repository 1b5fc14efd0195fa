// A program for the first released versions of `quorate/backup` and `quorate/replica`, which the workspace has as
// packages of their own. It must compile and run unchanged with every later version.
import assert from 'node:assert/strict';
import { type Backup, type BackupOptions, type BackupStatus, startBackup } from '@quorate/backup';
import { freePort } from '@quorate/harness';
import { type Machine, type Replica, startReplica } from '@quorate/replica';
import { simulateMachine } from '@quorate/replica/testing';
import { startQuorate } from 'quorate';

async function backUp(): Promise<void> {
  const member = await startQuorate({ inMemory: true, clientUrls: ['http://127.0.0.1:0'] });
  const options: BackupOptions = { client: member.client(), to: './backup', intervalMs: 50 };
  const backup: Backup = await startBackup(options);
  await member.client().put('greeting', 'hello');
  await backup.flush({ timeoutMs: 60_000 });
  const status: BackupStatus = backup.status;
  assert.equal(status.savedRevision, 2);
  assert.equal(await backup.stop(), true);
  await member.stop();
}

function createCounter(): Machine<number, number, number> {
  let count = 0;
  return {
    apply: (step) => (count += step),
    snapshot: () => count,
    restore: (saved) => {
      count = saved;
    },
  };
}

async function replicate(): Promise<void> {
  const peers = { 1: `127.0.0.1:${await freePort()}` };
  const replica: Replica<number, number> = await startReplica({
    id: 1,
    peers,
    dataDir: 'counter',
    machine: createCounter(),
  });
  assert.equal(await replica.propose(5), 5);
  assert.equal(await replica.read(() => 'current'), 'current');
  await replica.stop();
  await simulateMachine({ seed: 1, commands: 10, machine: createCounter, command: () => 1 });
}

await backUp();
await replicate();
