import { startReplica } from '@quorate/replica';
import { simulateMachine } from 'quorate/replica/testing';

const sizes = new Map<string, number>();
const options = { id: 1, peers: { 1: '127.0.0.1:7001' }, dataDir: 'data' };
const replica = await startReplica({
  ...options,
  machine: {
    apply: (name: string) => sizes.set(name, name.length).size,
    snapshot: () => sizes.entries(),
    async restore(records) {
      for await (const [name, size] of records) sizes.set(name, size);
    },
  },
});
export const size: number = await replica.propose('a');
// @ts-expect-error The commands are strings.
await replica.propose(1);

class Counter {
  state = { count: 0 };
  apply(step: number) {
    this.state.count += step;
    return this.state;
  }
  snapshot() {
    return this.state;
  }
  restore(state: { count: number }) {
    this.state = state;
  }
}
export const count: number = (await (await startReplica({ ...options, machine: new Counter() })).propose(1)).count;
await simulateMachine({ seed: 1, machine: () => new Counter(), command: (random) => random() });
