import { between, pick } from '@quorate/simulated-io';
import { ReplicaError } from '../library/replica-error.ts';
import type { SimulatedReplicas } from './simulated-replicas.ts';

const clients = 4;
const timeoutMs = 300;

/** Resolves when every node has applied each of the commands once. They are proposed in about this order. */
export async function proposeUnderFaults(cluster: SimulatedReplicas, commands: readonly unknown[]): Promise<void> {
  const { random, scheduler, hosts } = cluster;
  const succeeds = (call: Promise<unknown>) =>
    call.then(
      () => true,
      (error: unknown) => {
        if (error instanceof ReplicaError && /invalid-argument|too-large/.test(error.code)) throw error;
        return false;
      },
    );
  const remaining = commands.entries();
  const runClient = async () => {
    for (const [i, command] of remaining) {
      const options = { clientId: String(i), timeoutMs };
      do await scheduler.delay(between(random, 0, 80));
      while (!(await succeeds(cluster.call(pick(random, hosts), (replica) => replica.propose(command, options)))));
    }
  };
  cluster.startFaults();
  await Promise.all(Array.from({ length: clients }, runClient));
  cluster.heal();
  while (hosts.some(({ replica }) => replica?.status().position !== commands.length)) await scheduler.delay(50);
}
