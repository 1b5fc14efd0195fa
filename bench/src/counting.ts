import { openVariedPuts, type VariedPuts } from './loads.ts';
import { median } from './rows.ts';
import { type Server, startServer } from './servers.ts';

interface Run {
  readonly perSecond: number;
  readonly cpuMicroseconds: number;
}

interface Pair {
  readonly off: Run;
  readonly on: Run;
}

interface LoadedMember {
  readonly server: Server;
  readonly puts: VariedPuts;
  warmUpCpuMs: number;
  tookMs: number;
}

const costMax = 0.03;
/** Each pair has new members, because V8 compiles each process a little differently. */
const pairsPerRound = 4;
const warmUpPuts = 100_000;
/** The members take short turns, so that a change in the speed of the machine affects both. */
const turns = 60;
const putsPerTurn = 5000;

const podKey = (i: number) => `/registry/pods/namespace-${i % 100}/pod-${String(i).padStart(8, '0')}`;
const loads = { 'one key': () => podKey(0), '100 folders': podKey };

/** Compares the puts of members with and without `--count-load`. Sets the exit code if the counting costs too much. */
export async function measureCounting(rounds: number): Promise<void> {
  console.log(`medians of ${rounds * pairsPerRound} pairs of members; the quartiles of the cost are in parentheses`);
  for (const [name, keyOf] of Object.entries(loads)) {
    const pairs: Pair[] = [];
    while (pairs.length < rounds * pairsPerRound) pairs.push(await measurePair(keyOf));
    const middle = (read: (pair: Pair) => number) => median(pairs.map(read)) ?? Number.NaN;
    const both = (figure: keyof Run, digits: number) =>
      `${middle(({ off }) => off[figure]).toFixed(digits)} without, ${middle(({ on }) => on[figure]).toFixed(digits)} with counting`;
    const rateCosts = pairs.map(({ off, on }) => 1 - on.perSecond / off.perSecond);
    const cpuCosts = pairs.map(({ off, on }) => on.cpuMicroseconds / off.cpuMicroseconds - 1);
    console.log(`${name}, puts a second: ${both('perSecond', 0)}, cost ${costText(rateCosts)}`);
    console.log(`${name}, µs of processor time a put: ${both('cpuMicroseconds', 2)}, cost ${costText(cpuCosts)}`);
    if ((median(rateCosts) ?? 0) >= costMax) process.exitCode = 1;
  }
}

function costText(costs: readonly number[]): string {
  const sorted = costs.toSorted((a, b) => a - b);
  const at = (share: number) => `${(100 * (sorted[Math.floor(sorted.length * share)] ?? Number.NaN)).toFixed(1)}%`;
  return `${at(0.5)} (${at(0.25)} to ${at(0.75)})`;
}

async function measurePair(keyOf: (i: number) => string): Promise<Pair> {
  const members: LoadedMember[] = [];
  try {
    for (const counts of [false, true]) {
      const server = await startServer('quorate', { isSecure: false, flags: [`--count-load=${counts}`] });
      members.push({ server, puts: openVariedPuts(server.port, keyOf), warmUpCpuMs: 0, tookMs: 0 });
    }
    for (const { puts } of members) await puts.run(warmUpPuts);
    for (const member of members) member.warmUpCpuMs = member.server.usage().cpuMs;
    for (let turn = 0; turn < turns; turn++)
      for (const member of turn % 2 === 0 ? members : members.toReversed())
        member.tookMs += await member.puts.run(putsPerTurn);
    const [off, on] = members.map(runOf) as [Run, Run];
    return { off, on };
  } finally {
    for (const { puts } of members) puts.close();
    await Promise.all(members.map(({ server }) => server.stop()));
  }
}

function runOf({ server, warmUpCpuMs, tookMs }: LoadedMember): Run {
  const puts = turns * putsPerTurn;
  return { perSecond: (1000 * puts) / tookMs, cpuMicroseconds: (1000 * (server.usage().cpuMs - warmUpCpuMs)) / puts };
}
