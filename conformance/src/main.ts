import { cleanUp, incidentsDuring, serverProgram, withScratchDirs } from '@quorate/harness';
import { type CommandLine, parseOptions, usage } from './command-line.ts';
import { suites } from './suites.ts';
import { buildMissingPrograms } from './support/build-go.ts';
import { Report } from './support/report.ts';
import { errorText } from './support/text.ts';

async function runSuites(options: CommandLine, report: Report): Promise<void> {
  const underTest = serverProgram(options.serverUnderTest);
  for (const name of options.suites) {
    const began = Date.now();
    if (report.lacks(`suite ${name}`, underTest)) continue;
    await withScratchDirs(options.keep, async () => {
      const run = () => report.guard(`suite ${name}`, () => suites[name].run(options, report));
      for (const incident of await incidentsDuring(run)) report.fail(`suite ${name}: Quorate has failed`, incident);
    });
    report.note(`suite ${name}: ${((Date.now() - began) / 1000).toFixed(1)} s`);
  }
}

async function main(): Promise<number> {
  let options: CommandLine | undefined;
  try {
    options = parseOptions(process.argv.slice(2));
  } catch (error) {
    console.error(`${errorText(error)}\n${usage}`);
    return 2;
  }
  if (options === undefined) {
    console.log(usage);
    return 0;
  }
  const report = new Report(options.verbose);
  const keep = options.keep;
  // The exit event follows every end of the process, also an uncaught error, so no server remains.
  process.once('exit', () => cleanUp(keep));
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));
  // These suites need no Go program or build their own. CI runs `replica` while it still builds the programs.
  if (
    options.suites.some(
      (name) => !['replica', 'autopilot-soak', 'guards', 'full-disk', 'power-cuts', 'monitoring'].includes(name),
    )
  )
    buildMissingPrograms(report);
  await runSuites(options, report);
  return report.finish();
}

process.exit(await main());
