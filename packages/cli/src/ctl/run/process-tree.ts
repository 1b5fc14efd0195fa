import { execFile } from 'node:child_process';
import { readdir, readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { attempt } from '@quorate/base';

const run = promisify(execFile);

interface Process {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** The pid and the start time, because the system reuses pids. */
  readonly identity: string;
  readonly isMarked: boolean;
}

/** A command and its descendants. They stay in the process group of the terminal, so no single signal reaches them. */
export class ProcessTree {
  private readonly root: number;
  private readonly mark: string | undefined;
  /** A process stays in the tree when its parent ends. */
  private readonly known = new Set<string>();
  private hasRoot = true;

  /** @param mark an entry `NAME=value` of the command's environment, by which Linux also shows the orphans */
  constructor(root: number, mark?: string) {
    this.root = root;
    this.mark = mark;
  }

  /** The pid of the command may belong to another process from now on. */
  rootEnded(): void {
    this.hasRoot = false;
  }

  /** Returns the pids of the processes that run. */
  async list(): Promise<number[]> {
    if (process.platform === 'win32') return this.hasRoot ? [this.root] : [];
    const all = await (process.platform === 'linux' ? readProc(this.mark) : readPs());
    const isOwn = ({ pid, group, identity, isMarked }: Process) =>
      isMarked || this.known.has(identity) || (pid === this.root ? this.hasRoot : group === this.root);
    const [tree, children] = [new Set(all.filter(isOwn)), Map.groupBy(all, ({ parent }) => parent)];
    for (const { pid, identity } of tree) {
      this.known.add(identity);
      for (const child of children.get(pid) ?? []) tree.add(child);
    }
    return Array.from(tree, ({ pid }) => pid);
  }

  /** Returns the pids that have got the signal. The processes of another user get none. */
  async signal(name: NodeJS.Signals): Promise<number[]> {
    const pids = await this.list();
    if (process.platform !== 'win32') return pids.filter((pid) => attempt(() => process.kill(pid, name)));
    for (const pid of pids) await run('taskkill', ['/T', '/F', '/PID', String(pid)]).catch(() => {});
    return [];
  }

  /** A stopped process starts no further children, which the last signal would miss. */
  async kill(): Promise<void> {
    const stopped = new Set<number>();
    for (let size = -1; size < stopped.size;) {
      size = stopped.size;
      for (const pid of await this.signal('SIGSTOP')) stopped.add(pid);
    }
    for (const pid of stopped) attempt(() => process.kill(pid, 'SIGKILL'));
  }
}

async function readProc(mark: string | undefined): Promise<Process[]> {
  const found: Process[] = [];
  // A process may end at any moment, and hides its environment from other users.
  const read = (pid: string, file: string) => readFile(`/proc/${pid}/${file}`, 'utf8').catch(() => '');
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name)).values();
  const work = async () => {
    for (const pid of pids) {
      const stat = await read(pid, 'stat');
      const [state, parent, group, ...rest] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      if (stat === '' || state === 'Z') continue;
      const isMarked = mark !== undefined && `\0${await read(pid, 'environ')}`.includes(`\0${mark}\0`);
      const identity = `${pid} ${rest[16]}`;
      found.push({ pid: Number(pid), parent: Number(parent), group: Number(group), identity, isMarked });
    }
  };
  await Promise.all(Array.from({ length: 8 }, work));
  return found;
}

async function readPs(): Promise<Process[]> {
  const columns = ['stat', 'pid', 'ppid', 'pgid', 'lstart'].flatMap((name) => ['-o', `${name}=`]);
  const { stdout } = await run('/bin/ps', ['-A', ...columns], { maxBuffer: Infinity });
  return stdout.split('\n').flatMap((line) => {
    const [state = '', pid, parent, group, ...start] = line.trim().split(/\s+/);
    if (state === '' || state.startsWith('Z')) return [];
    const identity = `${pid} ${start}`;
    return { pid: Number(pid), parent: Number(parent), group: Number(group), identity, isMarked: false };
  });
}
