import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { removeScratchDir, scratchDir } from '@quorate/harness';
import { runProgram } from './run-program.ts';

export interface LoadShape {
  readonly connections: number;
  /** The number of concurrent calls on each connection. */
  readonly streams: number;
  readonly requests: number;
}

export interface LoadResult {
  readonly perSecond: number;
  /** Latencies are in milliseconds. */
  readonly p50: number;
  readonly p99: number;
}

/** Encodes a gRPC message: a flag byte, the length, and the message. */
export function frameMessage(message: Uint8Array): Uint8Array {
  const framed = new Uint8Array(5 + message.length);
  new DataView(framed.buffer).setUint32(1, message.length);
  framed.set(message, 5);
  return framed;
}

/** Runs h2load with one unary call, whose message it reads from a file in `directory`. @returns its output */
function callRepeatedly(url: string, message: Uint8Array, directory: string, args: readonly string[]): Promise<string> {
  const body = join(directory, 'body');
  writeFileSync(body, frameMessage(message));
  return runProgram('h2load', [...args, `-d${body}`, '-Hcontent-type: application/grpc', '-Hte: trailers', url]);
}

const rateOf = (output: string): number => Number(/finished in [^,]+, ([\d.]+) req\/s/.exec(output)?.[1]);

/**
 * Keeps `streams` calls in flight on one connection for a fixed time.
 * @returns the calls per second after the warm-up
 */
export async function runH2loadFor(
  url: string,
  path: string,
  message: Uint8Array,
  { streams, warmUpSeconds, seconds }: Readonly<Record<'streams' | 'warmUpSeconds' | 'seconds', number>>,
): Promise<number> {
  const directory = scratchDir('h2load');
  const args = ['-c1', `-m${streams}`, `--warm-up-time=${warmUpSeconds}`, `--duration=${seconds}`];
  return rateOf(
    await callRepeatedly(`${url}${path}`, message, directory, args).finally(() => removeScratchDir(directory)),
  );
}

/**
 * Runs h2load with one unary call.
 * @throws Error when calls failed
 */
export async function runH2load(url: string, path: string, message: Uint8Array, shape: LoadShape): Promise<LoadResult> {
  const directory = scratchDir('h2load');
  const log = join(directory, 'log');
  const args = [`-c${shape.connections}`, `-m${shape.streams}`, `-n${shape.requests}`, `--log-file=${log}`];
  const output = await callRepeatedly(`${url}${path}`, message, directory, args);
  const perSecond = rateOf(output);
  const succeeded = Number(/(\d+) succeeded/.exec(output)?.[1]);
  if (succeeded !== shape.requests)
    throw new Error(`h2load: ${succeeded} of ${shape.requests} calls succeeded\n${output}`);
  const times = readFileSync(log, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => Number(line.split('\t')[2]) / 1000)
    .sort((a, b) => a - b);
  removeScratchDir(directory);
  const at = (share: number) => times[Math.min(times.length - 1, Math.floor(times.length * share))] ?? Number.NaN;
  return { perSecond, p50: at(0.5), p99: at(0.99) };
}
