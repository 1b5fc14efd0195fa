import { Agreement } from '../checkers/agreement.ts';
import { Elections } from '../checkers/elections.ts';
import type { Violation } from '../history/history.ts';

/** One cluster, as the simulator knows it without the product's instance id. Each disk belongs to one history. */
export class History {
  readonly name: string;
  readonly agreement: Agreement;
  readonly elections: Elections;
  readonly acknowledged: Map<string, string>;

  /** @param acknowledged the writes that the history begins with */
  constructor(name: string, violations: Violation[], acknowledged: ReadonlyMap<string, string> = new Map()) {
    this.name = name;
    this.agreement = new Agreement(violations);
    this.elections = new Elections(violations);
    this.acknowledged = new Map(acknowledged);
  }
}
