import { randomBytes } from 'node:crypto';
import type { Invocation } from '../command-line/command.ts';
import { changeCluster } from './change-cluster.ts';
import { serialSecretOf } from './serial-numbers.ts';

export const newJoinToken = (): string => randomBytes(32).toString('hex');

/** Writes a new join token into the folders of all members. */
export function replaceToken(invocation: Invocation): Promise<void> {
  return changeCluster(invocation, async (_, record) => ({
    record: { ...record, joinToken: newJoinToken(), serialSecret: serialSecretOf(record) },
    lines: ['The members have a new join token. Each member uses the old token until you restart that member.'],
  }));
}
