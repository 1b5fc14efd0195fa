// The two ways in which the manual installs the program on empty machines.
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { cached } from '../lab/cache.ts';
import { Page } from '../lab/page.ts';
import { sourceDigests } from '../lab/sources.ts';
import { type Machines, names } from './machines.ts';

export interface Installation {
  readonly name: string;
  /** Boots the administrator's machine and those of three members, and installs the program. */
  install(machines: Machines): Promise<void>;
  addMember(machines: Machines, name: string): Promise<void>;
  /** Installs the program over the running one. */
  upgrade(machines: Machines): Promise<unknown>;
  checkRemoval?(machines: Machines): Promise<void>;
}

/** Runs the command that builds `result` in the clone, unless an earlier scenario has done so with these sources. */
async function build(machines: Machines, command: string, result: string): Promise<void> {
  const path = machines.share('clone', '.build', result);
  const sources = await sourceDigests('deploy/debian', 'deploy/fill-cache.sh', 'deploy/*.service');
  const folder = await cached(result, command + sources, async (target) => {
    await machines.machine('admin').run(`cd /share/clone; ${command}`);
    cpSync(path, join(target, result), { recursive: true });
  });
  cpSync(join(folder, result), path, { recursive: true });
}

export function debianPackage(page: Page): Installation {
  const [command = '', ...steps] = page.take('Install').split('\n');
  const install = 'apt-get install -y --reinstall /share/clone/.build/quorate.deb';
  return {
    name: 'the Debian package with Node.js 26',
    async install(machines) {
      await machines.addAdmin(26);
      await build(machines, command, 'quorate.deb');
      await Promise.all(names.map((name) => machines.addMember(name, undefined)));
      await machines.run(steps.join('\n'));
    },
    async addMember(machines, name) {
      await machines.addMember(name, undefined);
      await machines.machine(name).run(install);
    },
    upgrade: (machines) => machines.onMembers(install),
    async checkRemoval(machines) {
      const machine = machines.machine('m3');
      const enablement = async () => (await machine.attempt('systemctl is-enabled quorate quorate-backup')).stdout;
      await machine.run('apt-get remove -y quorate');
      assert.equal((await machine.attempt('pgrep --uid quorate')).exit, 1, 'the member runs without its package');
      await machine.run(install);
      assert.equal(await enablement(), 'enabled\ndisabled\n');
      await machine.run('apt-get purge -y quorate; ls /var/lib/quorate/member/snap/db /etc/quorate/peer.key');
      await machine.run(install);
      assert.equal(await enablement(), 'disabled\ndisabled\n');
      await machine.run('systemctl enable --now quorate');
    },
  };
}

export function npmPackage(node: number): Installation {
  const [command = '', install = '', ...rest] = new Page('deployment').take('With npm').split('\n');
  const script = ['cd /share/clone', install, ...rest].join('\n');
  const addMember = async (machines: Machines, name: string) => {
    await machines.addMember(name, node);
    await machines.machine(name).run(script);
  };
  return {
    name: `the npm package on Node.js ${node}`,
    async install(machines) {
      await machines.addAdmin(node);
      await build(machines, command, 'packages');
      await machines.machine('admin').run(script);
      await Promise.all(names.map((name) => addMember(machines, name)));
    },
    addMember,
    upgrade: (machines) => machines.machine('m1').run(`cd /share/clone; ${install}`),
  };
}
