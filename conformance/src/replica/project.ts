import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Child, waitUntil } from '@quorate/harness';
import { reusablePorts } from '@quorate/testing/network';
import type { Actions } from './nodes/serve.ts';

/** A process of a project. */
export class Node<Served extends Actions = Actions> extends Child {
  isKilled = false;
  private readonly lines = createInterface({ input: this.process.stdout });

  /** Calls an action of a program in `nodes`. A node takes one call at a time. */
  async call<Name extends keyof Served>(name: Name, ...args: Parameters<Served[Name]>) {
    this.process.stdin.write(`${JSON.stringify([name, ...args])}\n`);
    return JSON.parse((await once(this.lines, 'line'))[0])[0] as Awaited<ReturnType<Served[Name]>>;
  }

  async kill(): Promise<void> {
    this.isKilled = true;
    this.signal('SIGKILL');
    await this.exited;
  }
}

/** The directory and the processes of one scenario, inside a package that has installed the library. */
export class Project {
  readonly directory: string;
  /** Receives the end of a process that the scenario has not killed. */
  fail: (error: Error) => void = () => {};
  private readonly nodes = new Set<Node>();
  private isClosed = false;

  constructor(packageDir: string) {
    this.directory = mkdtempSync(join(packageDir, 'scenario-'));
    cpSync(new URL('nodes', import.meta.url), this.directory, { recursive: true });
  }

  /** Copies an installed example with free ports. Returns the ports of three peers, and then their ports for HTTP. */
  async copyExample(name: string, edit: (text: string) => string): Promise<number[]> {
    const ports = await reusablePorts(6);
    const text = readFileSync(join(this.directory, '../node_modules/@quorate/replica/examples', name), 'utf8')
      .replace(/:700(\d)/g, (_, id) => `:${ports[id - 1]}`)
      .replace('8000 + id', `[${ports}][2 + id]`);
    writeFileSync(join(this.directory, name), edit(text));
    return ports;
  }

  /** Starts a program that must run until it is killed. */
  start<Served extends Actions = Actions>(...args: readonly (string | number)[]): Node<Served> {
    assert.ok(!this.isClosed, 'the scenario has ended');
    // The cache shortens the many restarts.
    const env = { NODE_COMPILE_CACHE: join(this.directory, '../compile-cache') };
    const node = new Node<Served>(process.execPath, args.map(String), { cwd: this.directory, env });
    this.nodes.add(node);
    void node.exited.then((exit) => {
      if (!node.isKilled) this.fail(new Error(`${args.join(' ')} has ended (${exit}):\n${node.stderr}`));
      this.nodes.delete(node);
    });
    return node;
  }

  /** Waits like `waitUntil`, but ends with the scenario, so that its clients do not disturb the next scenario. */
  until(what: string, probe: () => boolean | Promise<boolean>, timeoutMs = 60_000, everyMs = 10): Promise<void> {
    return waitUntil(what, timeoutMs, () => (this.isClosed ? assert.fail('the scenario has ended') : probe()), everyMs);
  }

  logTails(): string {
    return [...this.nodes]
      .map(({ process, stderr }) => `-- ${process.spawnargs.slice(1)}\n${stderr.slice(-1000)}`)
      .join('\n');
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all([...this.nodes].map((node) => node.kill()));
  }
}

/** Repeats the step of each client while `work` runs, and then waits for the last steps. */
export async function underLoad<Value>(clients: number, step: () => Promise<unknown>, work: () => Promise<Value>) {
  let isOver = false;
  const runClient = async () => {
    while (!isOver) await step();
  };
  const result = work().finally(() => (isOver = true));
  await Promise.all([result, ...Array.from({ length: clients }, runClient)]);
  return result;
}
