export { findBrowser } from './browser.ts';
export { assertContrast } from './contrast.ts';
export { assertAccessible, assertCoversNothing, assertFits, errorsOf } from './page-checks.ts';
export { quorate } from './processes.ts';
