import type { Invocation } from '../../command-line/command.ts';
import { findCommand } from '../../command-line/find-command.ts';
import { FlagValues } from '../../command-line/flag.ts';
import { commands } from '../../utl/commands.ts';

/** Runs a command that etcdctl had up to 3.5, and that etcdutl has under the same name. */
export async function runOffline(invocation: Invocation, names: readonly string[]): Promise<void> {
  const found = findCommand(commands, 'etcdutl', names);
  const flags = new FlagValues(found.flags);
  for (const { name } of found.flags) {
    if (invocation.flags.isSet(name)) flags.set(name, invocation.flags.text(name));
  }
  invocation.program.stderr.write(`Deprecated: Use \`${found.path}\` instead.\n\n`);
  await found.command.run?.({ ...invocation, flags });
}
