import { test } from 'node:test';
import { runSeeds } from './seeds.ts';

// See seeds.ts. There are two files, so that two processor cores can run the seeds.
test('random clusters stay safe and recover, even seeds', () => runSeeds(process.env, 0, 2));
