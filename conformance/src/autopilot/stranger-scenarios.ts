import type { Scenario } from './scenario.ts';

export const strangerScenarios: readonly Scenario[] = [];
