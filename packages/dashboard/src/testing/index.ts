export { findBrowser } from './browser.ts';
export { assertAccessible, assertFits, errorsOf } from './page-checks.ts';
export { quorate } from './processes.ts';
