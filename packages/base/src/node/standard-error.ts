import { setImmediate } from 'node:timers';

const ignore = () => {};

/** Keeps a write of this turn from ending the program, as `EPIPE` would if nobody reads stderr. */
export function tolerateClosedStderr(): void {
  const { stderr } = process;
  if (stderr.listeners('error').includes(ignore)) return;
  stderr.on('error', ignore);
  setImmediate(() => stderr.off('error', ignore));
}

/** Emits a warning of a library in its program. */
export function emitWarning(message: string): void {
  tolerateClosedStderr();
  process.emitWarning(message, 'QuorateWarning');
}
