import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Child, freePorts, type RunResult, scratchDir, waitUntil } from '@quorate/harness';
import { readDeployFile } from '../deploy/settings.ts';

export const names = ['m1', 'm2', 'm3'] as const;

/** The suite plays the other machines. A command for them is a line of output, which the suite answers. */
const remoteCommands = ['ssh', 'rsync'].map((name) => `${name}() { echo "@${name} $*"; read -r answer; "$answer"; }`);
const commandTimeoutMs = 300_000;

interface Machine {
  readonly host: string;
  readonly clientPort: number;
  readonly peerPort: number;
}

/** The administrator's machine and those of the members. Here they are folders, with free ports of loopback. */
export class Machines {
  readonly directory = scratchDir('production');
  /** The program of the members. */
  program = 'quorate';
  /** The answer to the questions for a password. */
  password = 'first-password';
  private readonly env: NodeJS.ProcessEnv;
  private readonly machines = new Map<string, Machine>();
  private readonly running = new Map<string, Child>();
  /** A shell keeps functions and variables, so each new shell repeats the lines that have set them. */
  private readonly prelude = new Set(remoteCommands);

  /** @param binDir has the command `quorate` */
  constructor(binDir: string) {
    this.env = { PATH: `${binDir}:${process.env.PATH}`, ETCDCTL_DIAL_TIMEOUT: '60s', ETCDCTL_COMMAND_TIMEOUT: '60s' };
  }

  async add(name: string, host = '127.0.0.1'): Promise<void> {
    const [clientPort = 0, peerPort = 0] = await freePorts(2);
    this.machines.set(name, { host, clientPort, peerPort });
  }

  url(name: string, scheme = 'https', port: 'clientPort' | 'peerPort' = 'clientPort'): string {
    const machine = this.machine(name);
    return `${scheme}://${machine.host}:${machine[port]}`;
  }

  private machine(name: string): Machine {
    return this.machines.get(name) ?? assert.fail(`there is no machine ${name}`);
  }

  path(...parts: string[]): string {
    return join(this.directory, ...parts);
  }

  /** Replaces the addresses and the absolute paths of the page, and allows for a busy machine. */
  private localize(script: string): string {
    const folders = `--config-dir=${this.path('{name}/etc/quorate')} --data-dir=${this.path('{name}/data')}`;
    return script
      .replace(/\b(m\d)=10\.0\.0\.\d/g, (_, name: string) => {
        const { host, clientPort, peerPort } = this.machine(name);
        return `'${name}=${host}:${clientPort}:${peerPort}'`;
      })
      .replace('https://10.0.0.1:2379', () => this.url('m1'))
      .replace(' --data-dir=/var/lib/quorate', '')
      .replace('cert create', `cert create ${folders}`)
      .replace(/cert (check|to-https|replace-ca (switch|finish))/g, '$& --timeout=60s')
      .replace('--listen-metrics=:9379', '--listen-metrics=127.0.0.1:0')
      .replaceAll('/var/backups/etcd', this.path('backup'));
  }

  private shell(script: string, logFile?: string): Child {
    const text = [...this.prelude, this.localize(script)].join('\n');
    return new Child('bash', ['--norc', '-ec', text], {
      cwd: this.directory,
      env: this.env,
      isEnvComplete: true,
      logFile,
    });
  }

  /** Runs one line of a shell. */
  async attempt(line: string): Promise<RunResult> {
    const child = this.shell(line);
    const questions = () => [...child.stdout.matchAll(/@(ssh|rsync) (.*)\n|assword of root[^:]*: /g)];
    for (let answered = 0; await child.waitForOutput(() => questions().length > answered, commandTimeoutMs); ) {
      const [question = '', program, words = ''] = questions()[answered++] ?? [];
      if (program === 'rsync') this.rsync(words);
      if (program === 'ssh') await this.ssh(words);
      child.process.stdin.write(program === undefined ? `${this.password}\n` : 'true\n');
      if (question.includes('again')) child.process.stdin.end();
    }
    // A loop that ends with `break` has the exit code 0.
    const hasFailed =
      line.includes('|| break') && questions().filter(([, program]) => program === 'ssh').length < names.length;
    const exit = await child.stop('SIGKILL');
    if (/^\. |^\w+\(\) /.test(line)) this.prelude.add(line);
    return { exit: hasFailed ? 'break' : exit, stdout: child.stdout, stderr: child.stderr };
  }

  /** Runs lines that must succeed, and returns their output. */
  async run(script: string): Promise<string> {
    let output = '';
    for (const line of script.split('\n')) {
      const { exit, stdout, stderr } = await this.attempt(line);
      assert.equal(exit, 0, `${line} exits with ${exit}:\n${stdout}${stderr}`);
      output += stdout;
    }
    return output;
  }

  /** Runs a line that must fail with a matching output. */
  async refuse(line: string, output: RegExp): Promise<void> {
    const { exit, stdout, stderr } = await this.attempt(line);
    assert.notEqual(exit, 0, `${line} succeeds:\n${stdout}`);
    assert.match(stdout + stderr, output);
  }

  /** Starts a command that runs until the end. */
  spawn(name: string, line: string): Child {
    const child = this.shell(`exec ${line}`, this.path(`${name}.log`));
    this.running.set(name, child);
    return child;
  }

  private rsync(words: string): void {
    const [, from = '', name = '', to = ''] = /(\S+) root@(\w+):(\S+)$/.exec(words) ?? assert.fail(words);
    mkdirSync(this.path(name, to), { recursive: true });
    for (const file of readdirSync(this.path(from))) {
      copyFileSync(this.path(from, file), this.path(name, 'copy'));
      renameSync(this.path(name, 'copy'), this.path(name, to, file));
    }
  }

  private async ssh(words: string): Promise<void> {
    const command = /^root@(\w+) systemctl (restart|enable --now --no-block) quorate$/;
    const [, name = '', verb] = command.exec(words) ?? assert.fail(words);
    await this.running.get(name)?.stop();
    const member = this.start(name, [], this.unitEnvironment(name));
    if (verb === 'restart') await ready(member);
  }

  /** Returns the variables that deploy/quorate.service gives a member. */
  private unitEnvironment(name: string): NodeJS.ProcessEnv {
    const unit = readDeployFile('quorate.service');
    const [, file = ''] = /^EnvironmentFile=-(\/etc\/quorate\/.*)$/m.exec(unit) ?? [];
    const text = `${unit.match(/^Environment=.*/gm)?.join('\n')}\n${readFileSync(this.path(name, file), 'utf8')}`;
    return Object.fromEntries([...text.matchAll(/(ETCD_\w+)='?([^\s']*)/g)].map(([, key, value]) => [key, value]));
  }

  start(name: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Child {
    writeFileSync(this.path(`${name}.log`), '');
    const options = { env: { ...this.env, ...env }, isEnvComplete: true, logFile: this.path(`${name}.log`) };
    const child = new Child(this.program, args, options);
    this.running.set(name, child);
    return child;
  }

  member(name: string): Child {
    return this.running.get(name) ?? assert.fail(`${name} has not started`);
  }

  logTails(): string[] {
    return [...this.running].map(([name, { log }]) => `-- ${name}\n${log.slice(-2000)}`);
  }

  async close(): Promise<void> {
    await Promise.all([...this.running.values()].map((child) => child.stop('SIGKILL')));
  }
}

export function ready(member: Child): Promise<void> {
  const serves = () => {
    assert.equal(member.exit, undefined, 'the member has ended');
    return member.log.includes('ready to serve client requests');
  };
  return waitUntil('the member serves clients', commandTimeoutMs, serves);
}
