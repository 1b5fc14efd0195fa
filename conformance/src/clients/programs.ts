import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { conformanceDir, onPath, run } from '@quorate/harness';

// Builds the programs that use client libraries, and returns their commands.

const PREPARE_TIMEOUT_MS = 15 * 60_000;
const sources = join(conformanceDir, 'clients');
const binDir = join(conformanceDir, '.bin');
const builtDir = join(binDir, 'clients');

interface Command {
  readonly command: string;
  readonly args: readonly string[];
}

interface BuildStep extends Command {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
}

export interface ClientProgram extends Command {
  /** Programs that must be on the PATH for the build. */
  readonly needs: readonly string[];
  /** Commands that download and build the client; they are fast when this was done before. */
  readonly build: readonly BuildStep[];
}

export function goProgram(name: string, ...args: readonly string[]): ClientProgram {
  return {
    needs: ['go'],
    build: [{ command: process.execPath, args: [join(conformanceDir, 'scripts', 'build-go.ts'), name] }],
    command: join(binDir, name),
    args,
  };
}

export function pythonProgram(file: string, ...args: readonly string[]): ClientProgram {
  const environment = join(builtDir, 'python');
  return {
    needs: ['python3'],
    build: [
      // A version manager such as pyenv reads `.python-version` from the working directory.
      { command: 'python3', args: ['-m', 'venv', environment], cwd: join(sources, 'python') },
      {
        command: join(environment, 'bin', 'pip'),
        args: ['install', '--quiet', '--requirement', join(sources, 'python', 'requirements.txt')],
      },
    ],
    command: join(environment, 'bin', 'python'),
    args: [join(sources, 'python', file), ...args],
  };
}

export function rustProgram(name: string): ClientProgram {
  const target = join(builtDir, 'rust');
  return {
    // The build reads .proto files.
    needs: ['cargo', 'protoc'],
    build: [
      {
        command: 'cargo',
        args: ['build', '--quiet', '--locked'],
        cwd: join(sources, 'rust'),
        env: { CARGO_TARGET_DIR: target },
      },
    ],
    command: join(target, 'debug', name),
    args: [],
  };
}

export function javaProgram(className: string): ClientProgram {
  const target = join(builtDir, 'java');
  return {
    needs: ['java', 'mvn'],
    build: [
      {
        command: 'mvn',
        args: ['--quiet', '--batch-mode', `-DbuildDirectory=${target}`, 'package'],
        cwd: join(sources, 'java'),
      },
    ],
    command: 'java',
    args: ['-cp', `${join(target, 'classes')}:${join(target, 'dependency', '*')}`, `dev.quorate.check.${className}`],
  };
}

/** Builds a program. Returns the reason when the program is not available here. */
export async function prepare({ needs, build }: ClientProgram): Promise<string | undefined> {
  const missing = needs.filter((program) => onPath(program) === undefined);
  if (missing.length > 0) return `${missing.join(' and ')} not on the PATH`;
  mkdirSync(builtDir, { recursive: true });
  for (const { command, args, cwd, env } of build) {
    const { exit, stdout, stderr } = await run(command, args, { cwd, env, timeoutMs: PREPARE_TIMEOUT_MS });
    if (exit !== 0)
      return `${command} exited with ${exit}: ${`${stdout}${stderr}`.trim().split('\n').slice(-5).join('\n')}`;
  }
  return undefined;
}
