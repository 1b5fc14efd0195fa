// Node.js loads this module before a command of the suite. It shifts the wall clock by the milliseconds in a file.
import { readFileSync } from 'node:fs';

const path = process.env.CLOCK_OFFSET_FILE as string;
const { now } = Date;

// Quorate ignores a `Date.now` that does not look native, because of fake timers. A bound function looks native.
Date.now = (() => now() + Number(readFileSync(path, 'utf8'))).bind(Date);
