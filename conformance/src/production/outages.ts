import assert from 'node:assert/strict';
import { Page } from '../lab/page.ts';
import { type Machines, names, urlsOf } from './machines.ts';

/** Writes a key, and checks that each member has it after `work`. Separate clusters would fail this check. */
export async function checkKeySurvives(machines: Machines, key: string, work?: () => Promise<void>): Promise<void> {
  const readEverywhere = async () => {
    for (const url of urlsOf('https'))
      assert.equal(await machines.run(`ETCDCTL_ENDPOINTS=${url} quorate ctl get ${key} --print-value-only`), 'kept\n');
  };
  await machines.run(`quorate ctl put ${key} kept`);
  await readEverywhere();
  await work?.().then(readEverywhere);
}

export async function checkBackupFollows(machines: Machines, key: string): Promise<void> {
  const from = '--from=/var/lib/quorate-backup';
  await machines.run(`quorate ctl put ${key} saved`);
  await machines.machine('admin').waitFor(`quorate backup log ${key} ${from} | grep ${key}`);
  await machines.run(`quorate backup verify ${from}`);
}

export async function rebootAll(machines: Machines): Promise<void> {
  const all = ['admin', ...names].map((name) => machines.machine(name));
  await Promise.all(all.map((machine) => machine.powerOff()));
  // The first member waits for a majority, and reports that to systemd before it reports its readiness.
  const first = machines.machine('m1');
  await first.start();
  await first.waitFor('systemctl show --property=StatusText quorate | grep Starting');
  await Promise.all(all.filter((machine) => machine !== first).map((machine) => machine.start()));
  await machines.ready();
}

/** Deletes the data of two members, and follows docs/recovery.md. */
export async function recoverMajority(machines: Machines): Promise<void> {
  const [survivor, ...others] = names;
  await Promise.all(
    others.map((name) => machines.machine(name).run('systemctl stop quorate; rm -r /var/lib/quorate/*')),
  );
  const block = new Page('recovery').take('Recovery');
  const recover = (name: string, flags: string) =>
    machines.machine(name).run(block.replace('quorate recover', `$& --yes ${flags}`), { timeoutMs: 300_000 });
  await recover(survivor, '');
  for (const name of others) await recover(name, '--keep=https://10.0.0.1:2380');
}
