import sonicBoom from 'sonic-boom';
import { openJournal } from './journal.ts';
import type { LogOutput, LogRotation } from './log-output.ts';
import { RotatingFile } from './rotating-file.ts';

/** @throws the file system's error if the output cannot be opened */
export function openOutput(name: string, rotation: LogRotation | undefined): LogOutput {
  switch (name) {
    case 'stdout':
      return synchronous({ fd: 1 });
    case 'default':
    case 'stderr':
      return synchronous({ fd: 2 });
    case 'systemd/journal':
      return openJournal();
    default:
      return rotation === undefined ? synchronous({ dest: name }) : new RotatingFile(name, rotation);
  }
}

/** The line is written when the call returns, so the last lines of a crashing process are not lost. */
function synchronous(target: { readonly fd: number } | { readonly dest: string }): LogOutput {
  const stream = new sonicBoom.SonicBoom({ ...target, sync: true, append: true, mkdir: false });
  // If the reader of a pipe has closed it, the member must not fail.
  stream.on('error', () => {});
  return { write: (line) => void stream.write(line), flush: () => Promise.resolve() };
}
