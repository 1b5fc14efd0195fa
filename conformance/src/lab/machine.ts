import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Child, type RunOptions, type RunResult, repositoryDir, run, waitUntil } from '@quorate/harness';
import { commandTimeoutMs } from './host.ts';

export interface MachineOptions {
  /** The machine has this major version of Node.js, and npm. By default it has neither. */
  readonly node?: number | undefined;
  /** npm has the dependencies of this commit instead of the present ones. */
  readonly commit?: string | undefined;
  /** The machine may run containers, after `systemctl start docker` or `systemctl start containerd`. */
  readonly hasContainers?: boolean;
  /** Further flags of `systemd-nspawn`, such as `--bind-ro=FROM:TO`. */
  readonly flags?: readonly string[];
}

/** The part of a lab that belongs to one machine. */
interface Place {
  readonly name: string;
  readonly number: number;
  readonly directory: string;
  /** The read-only layers of the file system, from top to bottom. */
  readonly layers: readonly string[];
  readonly network: string;
  readonly cgroups: readonly string[];
  readonly mounts: readonly string[];
}

type CommandOptions = Pick<RunOptions, 'stdin' | 'timeoutMs'>;

const bootTimeoutMs = 300_000;
/** These folders in /var/lib hold overlays, which cannot lie on another overlay. */
const containerFolders = ['docker', 'containerd', 'kubelet'];

/** Runs in a new mount namespace. The private /run keeps the locks of systemd-nspawn away from the host. */
const bootScript = `
umask 022; mkdir -p upper work root ${containerFolders.join(' ')}
echo "$CGROUPS" | while read -r group; do
  mkdir -p "$group"; find "$group" -depth -type d -exec rmdir {} +; mkdir "$group"; echo $$ >"$group/cgroup.procs"
done
mount -n -t tmpfs none /run
mount -t overlay none -o "lowerdir=$LAYERS,upperdir=upper,workdir=work" root
[ -e root/etc/systemd/system/lab.service ] || (
  cd root
  rm -f etc/hostname etc/resolv.conf etc/systemd/system/*.wants/{docker.*,containerd.service,cni-dhcp.*,*.timer}
  : >etc/machine-id
  echo nameserver 127.0.0.1 >etc/resolv.conf
  cp root/.ssh/{id_ed25519.pub,authorized_keys}
  printf '%s\\n' 'StrictHostKeyChecking accept-new' 'LogLevel ERROR' >root/.ssh/config
  printf '%s\\n' [Unit] Before=network.target Wants=network.target [Service] Type=oneshot RemainAfterExit=yes \
    "ExecStart=ip address add 10.0.0.$NUMBER/24 dev host0" "ExecStart=-ip address add fd00::$NUMBER/64 dev host0 nodad" \
    'ExecStart=ip link set host0 up' >etc/systemd/system/lab.service
  ln -s ../lab.service etc/systemd/system/multi-user.target.wants
)
exec systemd-nspawn --boot --directory=root --register=no --keep-unit --network-bridge=br0 --console=pipe \
  --resolv-conf=off --link-journal=no "$@"`;

const enterScript = (nspawnPid: number) => `#!/bin/sh
init=$(pgrep -P ${nspawnPid} -x systemd) || { echo 'the machine does not run' >&2; exit 255; }
exec nsenter -t "$init" -m -u -i -n -p -C env -i -C /root HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/share/bin "$@"
`;

const shell = (script: string) => ['bash', '--norc', '-ec', script];

/** A container with systemd. It can read the checkout in `/repository`. Scripts run as root in `/root`. */
export class Machine {
  readonly name: string;
  readonly address: string;
  /** A program on the host that runs its arguments in the machine. */
  readonly enter: string;
  private readonly place: Place;
  private readonly options: MachineOptions;
  private nspawn: Child | undefined;

  constructor(place: Place, options: MachineOptions) {
    this.place = place;
    this.options = options;
    this.name = place.name;
    this.address = `10.0.0.${place.number}`;
    this.enter = join(place.directory, 'enter');
    mkdirSync(place.directory);
  }

  /** Waits for the network and for ssh, but not for services, which may wait for other machines. */
  async start(): Promise<void> {
    const { name, number, directory, layers, network, cgroups, mounts } = this.place;
    const flags = [
      `--machine=${name}`,
      `--bind-ro=${repositoryDir}:/repository`,
      ...mounts,
      ...(this.options.flags ?? []),
    ];
    if (this.options.hasContainers) {
      flags.push('--capability=CAP_BPF', '--system-call-filter=@keyring bpf');
      flags.push(...containerFolders.map((folder) => `--bind=${join(directory, folder)}:/var/lib/${folder}`));
    }
    const env = {
      PATH: process.env.PATH,
      CGROUPS: cgroups.join('\n'),
      LAYERS: layers.join(':'),
      NUMBER: String(number),
      SYSTEMD_NSPAWN_UNIFIED_HIERARCHY: '1',
      SYSTEMD_NSPAWN_API_VFS_WRITABLE: 'network',
    };
    const words = [`--net=${network}`, 'unshare', '--mount', ...shell(bootScript), name, ...flags];
    const nspawn = new Child('nsenter', words, {
      cwd: directory,
      env,
      isEnvComplete: true,
      logFile: join(directory, 'console.log'),
    });
    this.nspawn = nspawn;
    writeFileSync(this.enter, enterScript(nspawn.pid), { mode: 0o755 });
    const isUp = async () => {
      assert.ok(nspawn.exit === undefined, `${name} does not boot:\n${nspawn.log.slice(-3000)}`);
      return (await this.attempt('systemctl is-active lab; systemctl is-active ssh')).exit === 0;
    };
    await waitUntil(`the boot of ${name}`, bootTimeoutMs, isUp, 300);
  }

  /** Stops the services in their order, and then the machine. Its files remain. */
  async powerOff(): Promise<void> {
    assert.equal(await this.nspawn?.stop('SIGTERM', bootTimeoutMs), 0, `${this.name} does not shut down`);
  }

  async reboot(): Promise<void> {
    await this.powerOff();
    await this.start();
  }

  /** Runs a script of Bash up to its first error. The exit status after a timeout is 124. */
  attempt(script: string, { stdin, timeoutMs = commandTimeoutMs }: CommandOptions = {}): Promise<RunResult> {
    // A signal from outside would reach only nsenter.
    const words = ['timeout', '--kill-after=5', String(timeoutMs / 1000), ...shell(script)];
    return run(this.enter, words, { stdin, timeoutMs: timeoutMs + 60_000 });
  }

  /** Runs a script that must succeed, and returns its output. */
  async run(script: string, options?: CommandOptions): Promise<string> {
    const { exit, stdout, stderr } = await this.attempt(script, options);
    assert.ok(exit === 0, `${this.name}: ${script} exits with ${exit}:\n${(stdout + stderr).slice(-4000)}`);
    return stdout;
  }

  /** Repeats a script until it succeeds. */
  waitFor(script: string, timeoutMs = bootTimeoutMs): Promise<void> {
    const succeeds = async () => (await this.attempt(script, { timeoutMs })).exit === 0;
    return waitUntil(`${this.name}: ${script}`, timeoutMs, succeeds, 1000);
  }

  /** Starts a script that ends with the machine at the latest. It gets the child's input, but not its signals. */
  spawn(script: string): Child {
    return new Child(this.enter, shell(script));
  }

  logTail(): string {
    const { stdout, stderr } = spawnSync(this.enter, ['journalctl', '--lines=25', '--output=cat'], {
      encoding: 'utf8',
    });
    return `-- ${this.name}\n${`${stdout}${stderr}`.slice(-3000)}`;
  }
}
