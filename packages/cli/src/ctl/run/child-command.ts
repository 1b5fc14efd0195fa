import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { delay } from '@quorate/base';
import { nodeClock } from '@quorate/base/node';
import { endingSignals, endsAtHangUp } from '../../signal-policy.ts';
import { ProcessTree } from './process-tree.ts';

/** The children that an interrupted command leaves behind get this time between SIGTERM and SIGKILL. */
const leftoverMs = 5_000;
const pollMs = 20;

export interface CommandEnd {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** This process has got the signal while the command ran. */
  readonly interruption: NodeJS.Signals | undefined;
}

/** A command of the user that `lock` or `watch` runs. It gets the signals that ask this process to stop. */
export class ChildCommand {
  /** Rejects if the command cannot start. After an abnormal end, it also waits for the command's children. */
  readonly ended: Promise<CommandEnd>;
  private readonly child: ChildProcess;
  private readonly tree: ProcessTree | undefined;
  /** Node.js resets SIGHUP in a child. So under `nohup`, only its own session protects the command from a logout. */
  private readonly isDetached = !endsAtHangUp();
  private interruption: NodeJS.Signals | undefined;
  private isStopping = false;

  /** @param mark see {@link ProcessTree} */
  constructor([name = '', ...args]: readonly string[], env: NodeJS.ProcessEnv, mark?: string) {
    this.child = spawn(name, args, { env, stdio: ['ignore', 'inherit', 'inherit'], detached: this.isDetached });
    this.tree = this.pid === undefined ? undefined : new ProcessTree(this.pid, mark);
    this.ended = this.supervise();
  }

  get pid(): number | undefined {
    return this.child.pid;
  }

  /** Asks the command and all its children to stop. */
  async terminate(): Promise<void> {
    this.isStopping = true;
    await this.tree?.signal('SIGTERM');
  }

  async kill(): Promise<void> {
    this.isStopping = true;
    await this.tree?.kill();
  }

  private async supervise(): Promise<CommandEnd> {
    const pass = (signal: NodeJS.Signals) => void this.pass(signal);
    // Ctrl-Z would stop only this process, and with it the renewals of a lock.
    const ignore = () => {};
    for (const signal of endingSignals) process.on(signal, pass);
    if (this.isDetached) process.on('SIGTSTP', ignore);
    try {
      const [code, signal] = (await once(this.child, 'exit')) as [number | null, NodeJS.Signals | null];
      this.tree?.rootEnded();
      // A command that ends by itself may leave a service running on purpose.
      if (signal !== null || this.isStopping || this.interruption !== undefined) await this.endLeftovers();
      return { code, signal, interruption: this.interruption };
    } finally {
      for (const signal of endingSignals) process.off(signal, pass);
      process.off('SIGTSTP', ignore);
    }
  }

  private async pass(signal: NodeJS.Signals): Promise<void> {
    this.interruption ??= signal;
    // The tree must know the children before their parent ends.
    await this.tree?.list();
    if (signal !== 'SIGINT') this.child.kill(signal);
    // A terminal sends Ctrl-C to the whole group by itself, and many programs take a second one as an order to abort.
    else if (this.isDetached) await this.tree?.signal(signal);
  }

  private async endLeftovers(): Promise<void> {
    const { tree } = this;
    if (tree === undefined) return;
    if (!this.isStopping) await tree.signal('SIGTERM');
    const endMs = nodeClock.nowMs() + leftoverMs;
    while ((await tree.list()).length > 0 && nodeClock.nowMs() < endMs) await delay(nodeClock, pollMs);
    await tree.kill();
  }
}
