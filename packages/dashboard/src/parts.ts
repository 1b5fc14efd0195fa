/** The parts that the playground shares with the dashboard. This module is not published. */

export { Facts } from './app/shell/facts.tsx';
export { saveFile } from './app/shell/save-file.ts';
export { ThemeChoice } from './app/shell/theme.ts';
export { ThemeSelect } from './app/shell/theme-select.tsx';
export { pageClock } from './gateway/page-clock.ts';
