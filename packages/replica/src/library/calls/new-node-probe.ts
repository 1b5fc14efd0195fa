import { type Description, isOtherCluster } from '../cluster/description.ts';
import { survey } from '../cluster/survey.ts';
import type { NodeContext } from '../node-context.ts';
import type { Address } from '../settings.ts';
import type { Call } from './calls.ts';

/**
 * The node warns once when the new node has not responded to this number of attempts, of which there is one for each
 * heartbeat.
 */
const warningAttempts = 30;

/**
 * Checks that a new node responds at its URL. A URL stays with its node, so a mistyped one must never reach the log.
 */
export class NewNodeProbe {
  private readonly context: NodeContext;
  private readonly call: Call<void>;
  private readonly address: Address;
  private readonly describe: () => Description;
  private state: 'due' | 'running' | 'passed' = 'due';
  private attempts = 0;

  constructor(context: NodeContext, call: Call<void>, address: Address, describe: () => Description) {
    this.context = context;
    this.call = call;
    this.address = address;
    this.describe = describe;
  }

  /** Tells whether the node has responded, and otherwise asks it again. The call fails if another node responds. */
  poll(): boolean {
    if (this.state === 'due') this.ask().catch(this.context.fail);
    return this.state === 'passed';
  }

  private async ask(): Promise<void> {
    const { call, address, context } = this;
    this.state = 'running';
    const { responses, problems } = await survey(context, [address]);
    const found = responses[0]?.description;
    if (found === undefined) {
      this.state = 'due';
      call.waitsFor = `the new node is not added until it responds; ${problems.join()}`;
      if (++this.attempts === warningAttempts) context.deps.logger.warn(call.waitsFor);
      return;
    }
    const message = problemWith(found, address, this.describe());
    call.waitsFor = undefined;
    if (message === undefined) this.state = 'passed';
    else call.fail({ code: 'replica/membership', message });
  }
}

function problemWith(found: Description, { id, url }: Address, own: Description): string | undefined {
  if (found.id !== id || found.url !== url) return `the node at ${url} has the id ${found.id} and the URL ${found.url}`;
  if (isOtherCluster(found, own))
    return `node ${id} belongs to another cluster; start it with an empty directory and join: true`;
  return undefined;
}
