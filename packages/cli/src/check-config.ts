import { Writable } from 'node:stream';
import { checkOutput, createLogger, type LoggerOptions } from '@quorate/telemetry/node';
import { checkMember } from 'quorate/parts';
import { checkDirectories } from './check-directories.ts';
import type { CommandAdvisor } from './command-advice.ts';
import type { Program } from './command-line/command.ts';
import { readConfiguration } from './configuration.ts';
import { explainStartFailure } from './explain-start.ts';
import { mayListenOn } from './port-owner.ts';
import { StartLog } from './terminal.ts';

/**
 * Runs `quorate --check-config`. Its report is always that for a person, because etcd has no such command whose log a
 * script could expect.
 * @returns 0 if the check has found nothing that would stop the start, and otherwise 1
 */
export async function checkConfig(args: readonly string[], given: Program, advise: CommandAdvisor): Promise<number> {
  const stderr = new Writable({ write: (chunk, _encoding, done) => given.stderr.write(chunk, done) });
  const program = { ...given, stderr: given.stderr.isTTY ? given.stderr : Object.assign(stderr, { isTTY: true }) };
  const outcome = await readConfiguration(args, program, advise, checkLogOutputs);
  if ('exitCode' in outcome) return Math.min(outcome.exitCode, 1);
  const { logger } = outcome;
  try {
    const checked = await checkDirectories(outcome, program);
    if ('exitCode' in checked) return 1;
    await checkMember(checked.config, { logger, mayListenOn });
  } catch (error) {
    await logger.flush();
    explainStartFailure(program, error);
    return 1;
  } finally {
    await logger.flush();
  }
  program.stdout.write(`The settings of the member ${outcome.config.name} are valid.\n`);
  return 0;
}

/** Returns a logger for stderr instead, because the outputs belong to the running member. */
function checkLogOutputs({ outputs, rotation }: LoggerOptions): StartLog {
  for (const output of outputs) checkOutput(output, { isMainLog: true, rotation });
  return new StartLog(createLogger({ level: 'warn', format: 'terminal', outputs: [] }), false);
}
