import { basics } from './basics.ts';
import { election, firstStart, preVote } from './elections.ts';
import type { Lesson } from './lesson.ts';
import { members } from './members.ts';
import { readIndex } from './reads.ts';
import { conflict, oldTerm, snapshot } from './repairs.ts';
import { put, slowDisk, unstable } from './writes.ts';

export const lessons: readonly Lesson[] = [
  basics,
  firstStart,
  election,
  preVote,
  put,
  unstable,
  slowDisk,
  conflict,
  oldTerm,
  snapshot,
  readIndex,
  members,
];
