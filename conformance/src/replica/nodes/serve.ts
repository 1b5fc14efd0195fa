// The suite copies this folder into a project outside the checkout, so `@quorate/replica` is the installed package.
import { createInterface } from 'node:readline';

export type Actions = Record<string, (...args: never[]) => unknown>;

/** Calls the action that each line of the standard input names, and prints its result as a line. */
export function serve<Served extends Actions>(actions: Served): Served {
  createInterface({ input: process.stdin }).on('line', async (line) => {
    const [name, ...args] = JSON.parse(line) as [string, ...never[]];
    console.log(JSON.stringify([await actions[name]?.(...args)]));
  });
  return actions;
}
