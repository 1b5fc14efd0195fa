import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { commandOf, fileCheckProgram, skipWithout } from '@quorate/harness';
import type { LogFile } from './wal-reference.ts';

/** Reads log and snapshot files with etcd's packages (conformance/go/filecheck). */
const program = fileCheckProgram();

/** A command that takes longer is in an endless loop. */
const timeoutMs = 5000;

export interface FileCheckResult {
  readonly error: string;
  readonly entries: number;
  readonly index: number;
  readonly term: number;
  readonly vote: string;
  readonly commit: number;
  readonly digest: string;
}

/** Returns why the program is missing; undefined when it exists. */
export function fileCheckMissing(): string | undefined {
  return skipWithout(program) || undefined;
}

const noResult: FileCheckResult = {
  error: 'the program exited',
  entries: 0,
  index: 0,
  term: 0,
  vote: '',
  commit: 0,
  digest: '',
};

/** Runs all commands in one child process, which ends with this one. */
class FileCheck {
  private readonly folder = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'quorate-fuzz-'));
  private child: ChildProcessWithoutNullStreams | undefined;
  private onLine: (line: string | undefined) => void = () => undefined;
  private written: string[] = [];

  constructor() {
    process.on('exit', () => {
      this.child?.kill();
      rmSync(this.folder, { recursive: true, force: true });
    });
  }

  /** Writes the files to a folder and runs the command that `makeCommand` returns for it. */
  async run(files: readonly LogFile[], makeCommand: (folder: string) => string): Promise<FileCheckResult> {
    for (const path of this.written) rmSync(path);
    this.written = files.map(({ name }) => join(this.folder, name));
    for (const [i, { bytes }] of files.entries()) writeFileSync(this.written[i] as string, bytes);
    // A process that crashed in the previous command may exit only now. Only a second exit counts as the result.
    const line = (await this.send(makeCommand(this.folder))) ?? (await this.send(makeCommand(this.folder)));
    return line === undefined ? noResult : (JSON.parse(line) as FileCheckResult);
  }

  /** Sends a command and returns the response line; undefined when the process exits. */
  private async send(command: string): Promise<string | undefined> {
    this.child ??= this.start();
    const { child } = this;
    setReferenced(child, true);
    const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
    const line = await new Promise<string | undefined>((resolve) => {
      this.onLine = resolve;
      child.stdin.write(`${command}\n`);
    });
    clearTimeout(timer);
    setReferenced(child, false);
    return line;
  }

  private start(): ChildProcessWithoutNullStreams {
    const child = spawn(commandOf(program));
    createInterface({ input: child.stdout }).on('line', (line) => this.onLine(line));
    child.on('exit', () => {
      this.child = undefined;
      this.onLine(undefined);
    });
    // The exit event reports a write to a process that has exited.
    child.stdin.on('error', () => undefined);
    return child;
  }
}

/** Between commands the child does not keep this process alive. */
function setReferenced(child: ChildProcessWithoutNullStreams, isReferenced: boolean): void {
  const pipes = [child.stdin, child.stdout, child.stderr] as unknown as NodeJS.RefCounted[];
  for (const handle of [child, ...pipes]) {
    if (isReferenced) handle.ref();
    else handle.unref();
  }
}

let shared: FileCheck | undefined;

export function fileCheck(): FileCheck {
  shared ??= new FileCheck();
  return shared;
}
