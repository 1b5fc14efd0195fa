import type { AnyMessageCodec } from '@quorate/api';
import type { ByteSource, SliceScheduler } from '@quorate/base';
import { type CallBudget, whenAvailable } from '@quorate/transport';
import type { HttpResponse } from '../http-types.ts';
import { messageHeaders } from './json-responses.ts';
import { conversionBytes, type JsonOutput, writeJson } from './sliced-json.ts';

/** Writes messages as fast as the client reads them. The first write also sends the headers. */
export class PacedResponse {
  hasBegun = false;
  private readonly response: HttpResponse;
  private readonly slices: SliceScheduler;
  private readonly budget: CallBudget | undefined;
  private isClosed = false;
  /** It resolves when the client has read enough, or has disconnected. It is undefined while nobody must wait. */
  private drained: Promise<void> | undefined;
  private resolveDrained = () => {};

  constructor(response: HttpResponse, slices: SliceScheduler, budget: CallBudget | undefined) {
    this.response = response;
    this.slices = slices;
    this.budget = budget;
    response.onDrain(() => this.onDrain());
  }

  /** The client has disconnected. */
  close(): void {
    this.isClosed = true;
    this.onDrain();
  }

  private onDrain(): void {
    this.drained = undefined;
    this.resolveDrained();
  }

  /** @returns a promise if the caller must wait before the next write */
  write(text: string | Uint8Array, endsLine: boolean): Promise<void> | undefined {
    if (!this.hasBegun) this.response.begin(200, messageHeaders);
    this.hasBegun = true;
    if (this.isClosed || this.response.write(text, endsLine)) return undefined;
    this.drained ??= new Promise((resolve) => {
      this.resolveDrained = resolve;
    });
    return this.drained;
  }

  /**
   * Converts a long message while it writes it, and closes the source.
   * @param heldBytes the memory that the source takes
   */
  async writeLong(
    type: AnyMessageCodec,
    source: ByteSource,
    heldBytes: number,
    form: Omit<JsonOutput, 'write'> = {},
  ): Promise<void> {
    const { budget } = this;
    const write = (piece: Uint8Array, isLast: boolean) => {
      if (this.isClosed) throw new Error('the client has disconnected');
      return this.write(piece, isLast);
    };
    try {
      budget?.reserve(heldBytes);
      await new Promise<void>((resolve) =>
        whenAvailable(budget, () => resolve(budget?.reserve(heldBytes + conversionBytes)), conversionBytes),
      );
      await writeJson(type, source, this.slices, { ...form, write });
    } finally {
      budget?.reserve(0);
      source.close?.();
    }
  }
}
