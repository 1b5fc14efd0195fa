import type { Scenario } from './scenario.ts';

export const spaceScenarios: readonly Scenario[] = [];
