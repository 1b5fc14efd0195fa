import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { ownCgroups } from './host.ts';
import { debianLayer, nodeLayer, npmCacheLayer } from './layers.ts';
import { Machine, type MachineOptions } from './machine.ts';

/** Holds the network namespace until its input ends. It therefore also cleans up after a suite that was killed. */
const ownerScript = `
trap '' PIPE INT TERM HUP
folder=$1; shift
mkdir "$@" && ip link add br0 up type bridge && echo ready && read -r _
for group; do
  for _ in $(seq 600); do
    [ -d "$group" ] || break
    find "$group" -name cgroup.procs -exec cat {} + | xargs -r kill -KILL
    find "$group" -depth -type d -exec rmdir {} + || sleep 0.1
  done 2>/dev/null
  [ ! -d "$group" ] || exit 1
done
rm -rf --one-file-system "$folder"`;

/** Machines with a real systemd on a private bridge, which has no route out. Check `labNeeds()` first. */
export class Lab {
  readonly directory = mkdtempSync(join(tmpdir(), 'quorate-lab-'));
  private readonly cgroups = ownCgroups().map((parent) => join(parent, basename(this.directory)));
  private readonly owner = spawn(
    'unshare',
    ['--net', 'sh', '-c', ownerScript, 'lab', this.directory, ...this.cgroups],
    {
      detached: true,
      stdio: ['pipe', 'pipe', 'inherit'],
    },
  );
  private readonly closed = once(this.owner, 'exit');
  private readonly hasNetwork = Promise.race([
    once(this.owner.stdout, 'data').then(() => true),
    this.closed.then(() => false),
  ]);
  private readonly hostsFile = join(this.directory, 'hosts');
  private readonly machines: Machine[] = [];

  constructor() {
    mkdirSync(this.share());
    writeFileSync(this.hostsFile, '127.0.0.1 localhost\n::1 localhost\n');
  }

  /** Returns a path in the folder that each machine has as `/share`. */
  share(...names: string[]): string {
    return join(this.directory, 'share', ...names);
  }

  /** Starts a new machine at 10.0.0.`number` and fd00::`number`. The others reach it by its name, also with `ssh`. */
  async boot(name: string, number: number, options: MachineOptions = {}): Promise<Machine> {
    assert.ok(await this.hasNetwork, 'the lab cannot create its network namespace and its cgroups');
    const layers = [await debianLayer()];
    if (options.node !== undefined) layers.unshift(await nodeLayer(options.node), await npmCacheLayer(options.commit));
    const place = {
      name,
      number,
      layers,
      directory: join(this.directory, name),
      network: `/proc/${this.owner.pid}/ns/net`,
      cgroups: this.cgroups.map((parent) => join(parent, name)),
      mounts: [`--bind=${this.share()}:/share`, `--bind-ro=${this.hostsFile}:/etc/hosts`],
    };
    const machine = new Machine(place, options);
    this.machines.push(machine);
    appendFileSync(this.hostsFile, `${machine.address} ${name}\n`);
    await machine.start();
    return machine;
  }

  logTails(): string {
    return this.machines.map((machine) => machine.logTail()).join('\n');
  }

  async close(): Promise<void> {
    this.owner.stdin.end();
    const [exit] = await this.closed;
    assert.equal(exit, 0, `the lab cannot remove ${[this.directory, ...this.cgroups].join(', ')}`);
  }
}
