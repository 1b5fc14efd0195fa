import { rmSync } from 'node:fs';
import { scratchDir, sleep, waitUntil } from '@quorate/harness';
import type { Message } from '../grpc/services.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { damageFiles } from './files.ts';
import type { Machine } from './machine.ts';
import { runScenarios } from './run-scenarios.ts';
import { idOf, Site, whenWhole } from './site.ts';
import { SoakLoad } from './soak-load.ts';

type Fault = readonly [name: string, isKilled: boolean, damage: (machine: Machine) => void];

const remove = (path: string) => rmSync(path, { recursive: true, force: true, maxRetries: 3 });
const secondsSince = (timeMs: number) => `${((performance.now() - timeMs) / 1000).toFixed(1)} s`;

const faults: readonly Fault[] = [
  ['is killed and wiped', true, ({ dataDir }) => remove(dataDir)],
  ['loses its log while it runs', false, ({ dataDir }) => remove(`${dataDir}/member/wal`)],
  ['is killed and its files damaged', true, damageFiles],
  ['loses its directory while it runs', false, ({ dataDir }) => remove(dataDir)],
];

/** Returns the id that the member has lost. */
async function inject([, isKilled, damage]: Fault, machine: Machine): Promise<bigint | undefined> {
  const id = machine.isRunning ? BigInt(`0x${await idOf(machine)}`) : undefined;
  if (isKilled) await machine.kill();
  damage(machine);
  if (isKilled) machine.start();
  return id;
}

async function soak(site: Site, { minutes, autopilotSoak, programs: { etcd } }: Options, report: Report) {
  const { faultMs, liveBytes, quotaBytes, quotas } = autopilotSoak;
  const durationMs = 60_000 * (minutes || 60);
  const { prepared: machines } = site;
  const autopilot = etcd === undefined ? ['--autopilot', site.newJoinToken()] : [];
  const [{ flags }] = await site.addThree([...autopilot, `--quota-backend-bytes=${quotaBytes}`]);
  const load = new SoakLoad(machines, liveBytes);
  let startMs = performance.now();
  const elapsedMs = () => performance.now() - startMs;
  const note = (text: string) => report.note(`${secondsSince(startMs).padStart(9)}  ${text}`);
  const written = () => `${(load.writtenBytes / quotaBytes).toFixed(1)} times the quota written`;
  // etcd has no autopilot, so its failures are results of the run.
  const noteOrThrow = (what: string, error: unknown) => {
    if (etcd === undefined) throw new Error(`${what}: ${errorText(error)}`);
    note(`${what}: ${errorText(error)}`);
  };
  const timeRecovery = async (what: string, change: () => Promise<bigint | undefined>) => {
    const sinceMs = performance.now();
    const lostId = await change();
    const isObsolete = ({ ID, isLearner }: Message) => isLearner === true || ID === lostId?.toString();
    await whenWhole(machines, { timeoutMs: 300_000, everyMs: 200, isObsolete }).then(
      () => note(`${what}: whole after ${secondsSince(sinceMs)}`),
      (error) => noteOrThrow(what, error),
    );
  };
  const startNew = async (): Promise<undefined> => {
    for (const machine of machines) if (!machine.server) Object.assign(machine, { command: etcd }).start();
  };
  const disturb = async () => {
    for (let round = 0; ; round++) {
      await sleep(Math.max(0, Math.min(faultMs, durationMs - elapsedMs())));
      if (load.isOver || elapsedMs() >= durationMs) break;
      if (machines.length === 3 && elapsedMs() > durationMs / 2) {
        while (machines.length < 5) await site.add(...flags);
        await timeRecovery('three grow to five', startNew);
      }
      const [fault, machine] = [faults[round % faults.length] as Fault, machines[round % machines.length] as Machine];
      await timeRecovery(`${machine.name} ${fault[0]}`, () => inject(fault, machine));
    }
    await waitUntil('the writes', Infinity, () => load.isOver || load.writtenBytes >= quotas * quotaBytes);
    load.isOver = true;
  };
  try {
    await timeRecovery('three form a cluster', startNew);
    await load.fill();
    note('the live data is written');
    startMs = performance.now();
    await Promise.all([disturb(), load.run((quotas * quotaBytes) / durationMs)]);
    for (const machine of machines) await load.verify(machine);
    note(`${written()} without NOSPACE; ${load.describe()}`);
  } catch (error) {
    noteOrThrow(`the cluster has stopped, ${written()}`, error);
  } finally {
    load.isOver = true;
    await load.client.close();
  }
}

/** Writes many times the quota, wipes or damages a member at intervals, and grows from three members to five. */
export function runAutopilotSoak(options: Options, report: Report): Promise<void> {
  const name = 'autopilot-soak: without any command, no write is lost or rejected for space';
  const scenario = { name, isQuick: true, keepsFailure: true, run: (site: Site) => soak(site, options, report) };
  return runScenarios([scenario], { options, report, concurrency: 1, newSite: () => new Site(scratchDir('soak')) });
}
