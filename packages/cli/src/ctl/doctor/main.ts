import { diagnose } from '@quorate/doctor';
import { badArguments } from '../../command-line/arguments.ts';
import { type Invocation, SilentExit } from '../../command-line/command.ts';
import { Progress } from '../../command-line/progress.ts';
import { withSession } from '../session.ts';
import { commandWriter } from './command-writer.ts';
import { readDirectory } from './observe/directories.ts';
import { observe } from './observe/observe.ts';
import { reportRendering } from './rendering.ts';

/** These codes follow those of etcd's tools, which all mean that the command itself has failed. */
const findingExitCodes = { warning: 6, critical: 7 } as const;

export async function doctor(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  const separator = Buffer.from(flags.text('separator'));
  if (separator.length === 0) throw badArguments('the separator is empty');
  await withSession(
    invocation,
    async (session) => {
      // This rejects an unsupported format before the work begins.
      if (session.format !== 'simple' && session.format !== 'json') session.print({});
      const directories = [];
      for (const path of args) directories.push(await readDirectory(program, path));
      const observing = observe(session, {
        separator,
        isQuick: flags.isOn('quick'),
        isMoveRequested: flags.isOn('move'),
        directories,
      });
      const observations = await new Progress(program.stderr, 'Examining').during(observing);
      const diagnosis = diagnose(observations, commandWriter(invocation));
      session.print(reportRendering(diagnosis));
      if (diagnosis.status !== 'healthy') throw new SilentExit(findingExitCodes[diagnosis.status]);
    },
    { diagnoses: true },
  );
}
