// Chooses a leader among several processes. When it ends, the next one takes over.
import { connect } from 'quorate/client';

const endpoint = process.argv[2] ?? 'http://127.0.0.1:2379';
const [first, second, observer] = [connect(endpoint), connect(endpoint), connect(endpoint)];

const observation = (async () => {
  for await (const leader of observer.election('scheduler').observe()) {
    if (leader !== undefined) console.log('leader:', leader.value);
    if (leader?.value === 'second') return;
  }
})();

const leadership = await first.elect('scheduler', 'first');
const next = second.elect('scheduler', 'second');
// Stop the work when `leadership.signal` is aborted, and check `leadership.isHeld` before each step.
console.log('the first process is sure that it leads:', leadership.isHeld);
await leadership.resign();
await next;
await observation;
await Promise.all([first.close(), second.close(), observer.close()]);
