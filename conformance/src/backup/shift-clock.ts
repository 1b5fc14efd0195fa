// Node.js loads this module before a command of the suite. It shifts the wall clock by the milliseconds in a file.
import { readFileSync } from 'node:fs';

const path = process.env.CLOCK_OFFSET_FILE as string;
const { now } = Date;

Date.now = () => now() + Number(readFileSync(path, 'utf8'));
