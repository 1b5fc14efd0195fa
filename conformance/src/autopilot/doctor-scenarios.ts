import type { Scenario } from './scenario.ts';

export const doctorScenarios: readonly Scenario[] = [];
