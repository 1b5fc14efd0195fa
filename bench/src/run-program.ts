import { run } from '@quorate/harness';

const timeoutMs = 300_000;

/**
 * Runs a load generator and returns what it printed.
 * @throws Error when it fails or does not end in time
 */
export async function runProgram(command: string, args: readonly string[]): Promise<string> {
  const { stdout, stderr, exit } = await run(command, args, { timeoutMs });
  if (exit !== 0) throw new Error(`${command} ended with ${exit}\n${`${stdout}${stderr}`.slice(-2000)}`);
  return `${stdout}${stderr}`;
}
