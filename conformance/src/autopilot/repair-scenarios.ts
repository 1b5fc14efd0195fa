import type { Scenario } from './scenario.ts';

export const repairScenarios: readonly Scenario[] = [];
