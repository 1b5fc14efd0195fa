import type { Scene } from './scene.ts';
import type { Shape } from './shape.ts';
import type { Interface, Wire } from './wire.ts';

/** An operation that the sweep times at two sizes, with etcd and with Quorate. */
export interface Row {
  readonly name: string;
  /** The paths of the methods, or the names of the commands or calls, that the row times. Tests compare this list. */
  readonly covers: readonly string[];
  /** The usual size. The work must be proportional to the size, or smaller. */
  readonly size: number;
  /**
   * Chooses whose processor time counts.
   * - `member`, the default: the member, and the proxy if the requests pass through it.
   * - `client`: this process and the member.
   * - `tool`: the programs that {@link Scene.runTool} starts.
   */
  readonly subject?: 'member' | 'client' | 'tool';
  /** By default, a row of the member uses all interfaces, and other rows use gRPC. */
  readonly interfaces?: readonly Interface[];
  /** Replaces parts of the shape that the seed draws. */
  readonly shape?: Partial<Shape>;
  /** etcd or its tool does not have the operation. */
  readonly isQuorateOnly?: true;
  /** Creates the data. The member has no keys and no users before, and the sweep removes all of them afterwards. */
  setUp(scene: Scene): Promise<Operation> | Operation;
}

/** The sweep repeats `prepare` and `run` several times in one scene, and times only `run`. */
export interface Operation {
  prepare?(wire: Wire): Promise<unknown>;
  /** Throws an error if the result is wrong, so that a failure never counts as fast. */
  run(wire: Wire): Promise<unknown>;
}
