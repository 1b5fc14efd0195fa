import type { Program } from './command.ts';

const home = '\x1b[H';
const clearLine = '\x1b[2K';
const clearRest = '\x1b[J';
/** The terminal cuts long lines itself, because only it knows the widths of all characters. */
const [stopWrapping, resumeWrapping] = ['\x1b[?7l', '\x1b[?7h'];

/**
 * Replaces the content of a terminal line by line, so that it does not flicker.
 * @param linesOf gets the number of lines that fit, if the terminal tells it
 */
export function redraw(output: Program['stdout'], linesOf: (height: number | undefined) => readonly string[]): void {
  // The last line has the cursor.
  const height = output.rows ? Math.max(1, output.rows - 1) : undefined;
  const lines = linesOf(height)
    .slice(0, height)
    .map((line) => `${clearLine}${line}\n`);
  output.write(`${stopWrapping}${home}${lines.join('')}${clearRest}${resumeWrapping}`);
}
