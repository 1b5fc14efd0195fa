export { findChromium, launchChromium } from './browser.ts';
export { assertAccessible, assertFits, errorsOf } from './page-checks.ts';
export { quorate, startProgram, stopProgram } from './processes.ts';
