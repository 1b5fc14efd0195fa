import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { type Disk, type Random, SeededRandom, silentLogger } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { noPeers } from '@quorate/replica/core';
import { MetricsRegistry } from '@quorate/telemetry';
import { type PasswordHashing, Passwords } from '../auth/passwords.ts';
import { SimpleTokens } from '../auth/simple-tokens.ts';
import type { MemberDeps } from '../contracts/member-deps.ts';
import { noNames } from '../membership/bootstrap/testing/peers.ts';
import { noPeerClient } from '../replica/peer-network.ts';

/** Stores passwords in plain text, which takes no time. */
const plainHashing: PasswordHashing = {
  hash: async (password) => `plain ${password}`,
  hashNow: (password) => `plain ${password}`,
  compare: async (password, hash) => hash === `plain ${password}`,
  digest: (text) => text,
};

/** Creates the dependencies of a member without a network. A fatal error fails the test. */
export function memberDeps(disk: Disk, random: Random = new SeededRandom(1)): MemberDeps {
  const clock = new NodeClock();
  return {
    clock,
    disk,
    random,
    tokens: new SimpleTokens({ clock, random }, 300_000),
    passwords: new Passwords(plainHashing),
    logger: silentLogger,
    metrics: new MetricsRegistry(),
    connect: () => noPeers,
    peerClient: noPeerClient,
    resolver: noNames,
    sha1: (bytes) => createHash('sha1').update(bytes).digest(),
    sha256: () => {
      const hash = createHash('sha256');
      return { update: (bytes) => void hash.update(bytes), finish: () => hash.digest() };
    },
    onFatal: (error) => assert.fail(String(error)),
  };
}
