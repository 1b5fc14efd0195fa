import { nextBelow, type Random } from '@quorate/base';
import { between, chance, pick } from '@quorate/simulated-io';
import type { Fault, Scenario } from '../scenario.ts';
import { staleLeader } from './draw-leader-script.ts';
import { drawNode, type FaultScript, frequentSnapshots, type ScriptContext, withScripts } from './fault-script.ts';

const scriptRate = 0.6;
/** The maximum number of times that a script occurs in one run. */
const repetitionsMax = 3;

/**
 * Random faults seldom meet: a crash in the few operations after a defragmentation, or a snapshot for a member that was
 * isolated while a permission changed. So most scenarios also have a fault script: faults in the order in which they
 * are harmful.
 */
export function withFaultScript(random: Random, scenario: Scenario, durationMs: number): Scenario {
  if (!chance(random, scriptRate)) return scenario;
  const draw = pick(random, scenario.members < 3 ? singleMemberScripts : allScripts);
  const context = { random, scenario, drawStartMs: () => between(random, 0, durationMs * 0.7) };
  const times = draw === staleLeader ? 1 : 1 + nextBelow(random, repetitionsMax);
  const scripts = Array.from({ length: times }, () => draw(context));
  return withScripts(scenario, scripts);
}

/** Draws a crash within `operationsMax` disk operations after the first one on a file with this path ending. */
function drawCrashAt(
  { random }: ScriptContext,
  atMs: number,
  node: number,
  pathSuffix: string,
  operationsMax: number,
): Fault {
  return {
    atMs,
    kind: 'crash-at',
    node,
    pathSuffix,
    operations: nextBelow(random, operationsMax),
    mode: pick(random, ['synced', 'torn', 'torn', 'process']),
    downMs: between(random, 20, 300),
  };
}

/** The node crashes during or right after a defragmentation. */
function defragmentAndCrash(context: ScriptContext): FaultScript {
  const node = drawNode(context);
  const atMs = context.drawStartMs();
  const faults: Fault[] = [drawCrashAt(context, atMs, node, '.tmp.defragment', 60), { atMs, kind: 'defragment', node }];
  return { faults };
}

/** The node crashes between two commits of the database, which are as small as possible. */
function crashInCommit(context: ScriptContext): FaultScript {
  const node = drawNode(context);
  const faults = Array.from({ length: 3 }, () => drawCrashAt(context, context.drawStartMs(), node, '/db', 12));
  return { faults, flags: { 'backend-batch-limit': 1 }, overrides: { writeProfile: 'multi-key' } };
}

/** The node crashes while it writes the log, and again before it overwrites the incomplete record. */
function crashInLogTwice(context: ScriptContext): FaultScript {
  const { random, scenario } = context;
  const node = drawNode(context);
  const atMs = context.drawStartMs();
  const first = drawCrashAt(context, atMs, node, '.wal', 4);
  const downMs = between(random, 20, 100);
  const secondMs = atMs + downMs + between(random, 20, 400);
  const faults: Fault[] = [
    { ...first, downMs, mode: 'torn' } as Fault,
    drawCrashAt(context, secondMs, node, '.wal', 8),
  ];
  if (chance(random, 0.4) && scenario.members > 1) {
    // Its messages arrive after the next process has started.
    for (let to = 0; to < scenario.members; to++) {
      if (to !== node)
        faults.push({ atMs: secondMs - 20, kind: 'cut', from: node, to, how: 'clog', forMs: between(random, 50, 800) });
    }
  }
  return { faults, overrides: { writeProfile: 'large-values' } };
}

/** The node crashes during a compaction that deletes one revision at a time. */
function compactAndCrash(context: ScriptContext): FaultScript {
  const { random } = context;
  const node = drawNode(context);
  const atMs = context.drawStartMs();
  const crash: Fault = {
    atMs: atMs + between(random, 5, 300),
    kind: 'crash',
    node,
    mode: pick(random, ['synced', 'torn', 'process'] as const),
    downMs: between(random, 20, 300),
  };
  const compact: Fault = { atMs, kind: 'compact', node, revisionsBack: nextBelow(random, 5) };
  return { faults: [compact, crash], flags: { 'compaction-batch-limit': 1 } };
}

/** A member is isolated for so long that it needs a snapshot. Then it crashes, or its database is busy. */
export function lagAndSnapshot(context: ScriptContext): FaultScript {
  const { random, scenario } = context;
  const node = drawNode(context);
  const atMs = context.drawStartMs();
  const forMs = between(random, 300, 1_500);
  const faults: Fault[] = [{ atMs, kind: 'partition', nodes: [node], how: 'drop', forMs }];
  const returnMs = atMs + forMs;
  const during = () => between(random, atMs + 50, returnMs);
  const frequent = frequentSnapshots(scenario);
  if (chance(random, 0.4)) {
    const disks = scenario.disks.map((speed, index) => (index === node ? { syncMs: 8, otherMs: 1 } : speed));
    Object.assign(frequent.overrides, { disks });
    // There are enough defragmentations that one is running when the snapshot arrives.
    for (let i = 0; i < 15; i++) faults.push({ atMs: returnMs + 15 * i, kind: 'defragment', node });
  } else if (chance(random, 0.7)) {
    faults.push(drawCrashAt(context, returnMs, node, '.snap.db', 80));
  }
  if (chance(random, 0.3))
    faults.push({ atMs: during(), kind: 'compact', node: (node + 1) % scenario.members, revisionsBack: 0 });
  if (chance(random, 0.3)) faults.push({ atMs: atMs - 20, kind: 'compact', node, revisionsBack: 0 });
  return { faults, ...frequent };
}

/** Permissions change while a member is isolated, and it learns of them from a snapshot. */
function permissionsFromSnapshot(context: ScriptContext): FaultScript {
  const { random, scenario } = context;
  const node = drawNode(context);
  const atMs = context.drawStartMs();
  const forMs = between(random, 500, 2_000);
  const faults: Fault[] = [{ atMs, kind: 'partition', nodes: [node], how: 'drop', forMs }];
  // This fault also keeps the clients working until then.
  faults.push({ atMs: atMs + forMs + 1_500, kind: 'compare-hashes' });
  let isAllowed = chance(random, 0.5);
  for (let left = 1 + nextBelow(random, 3); left > 0; left--) {
    faults.push({ atMs: between(random, atMs - 200, atMs + forMs), kind: 'permission', isAllowed });
    isAllowed = !isAllowed;
  }
  const { flags, overrides } = frequentSnapshots(scenario);
  return { faults, flags, overrides: { ...overrides, hasUsers: true, waitsForLeader: true } };
}

/**
 * A node becomes another member while messages for the previous one are still on their way, and other nodes restart.
 */
export function replaceWithDelayedMessages(context: ScriptContext): FaultScript {
  const { random, scenario } = context;
  const node = drawNode(context);
  const other = (node + 1 + nextBelow(random, scenario.members - 1)) % scenario.members;
  const atMs = context.drawStartMs();
  const faults: Fault[] = [
    { atMs, kind: 'replace', node, asLearner: chance(random, 0.3), restartsRemoved: chance(random, 0.2) },
  ];
  if (chance(random, 0.7)) {
    const forMs = between(random, 300, 2_000);
    faults.push({ atMs: atMs - between(random, 0, 200), kind: 'partition', nodes: [node], how: 'delay', forMs });
  }
  if (chance(random, 0.7)) {
    const crash = {
      kind: 'crash',
      node: other,
      mode: pick(random, ['process', 'synced'] as const),
      downMs: between(random, 20, 200),
    } as const;
    faults.push({ ...crash, atMs: atMs + between(random, 50, 1_500) });
  }
  // The flag allows the change at once, however recently the other members connected.
  return { faults, flags: { 'snapshot-count': pick(random, [20, 100]), 'strict-reconfig-check': 'false' } };
}

/**
 * The leader is paused until leases that it knows have expired, or it cannot revoke them in time because it receives
 * nothing.
 */
function pausedLeader(context: ScriptContext): FaultScript {
  const { random } = context;
  const overrides = { leaseClients: 6 };
  if (chance(random, 0.5)) {
    return {
      faults: [{ atMs: context.drawStartMs(), kind: 'pause-leader', forMs: between(random, 1_500, 4_000) }],
      overrides,
    };
  }
  const faults: Fault[] = [];
  for (let i = 0, atMs = context.drawStartMs(); i < 8; i++, atMs += 600) {
    const forMs = between(random, 100, 400);
    faults.push({ atMs, kind: 'isolate-leader', how: 'clog', forMs, sendCutDelayMs: forMs });
  }
  return { faults, overrides };
}

const singleMemberScripts = [defragmentAndCrash, crashInCommit, crashInLogTwice, compactAndCrash];
const allScripts = [
  ...singleMemberScripts,
  ...[
    lagAndSnapshot,
    lagAndSnapshot,
    permissionsFromSnapshot,
    replaceWithDelayedMessages,
    staleLeader,
    staleLeader,
    pausedLeader,
  ],
];
