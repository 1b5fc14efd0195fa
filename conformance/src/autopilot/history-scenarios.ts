import type { Scenario } from './scenario.ts';

export const historyScenarios: readonly Scenario[] = [];
