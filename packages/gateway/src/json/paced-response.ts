import type { AnyMessageCodec } from '@quorate/api';
import type { ByteSource, SliceScheduler } from '@quorate/base';
import { type CallBudget, whenAvailable } from '@quorate/transport';
import type { HttpResponse } from '../http-types.ts';
import { messageHeaders } from './json-responses.ts';
import { conversionBytes, type JsonForm, measureJson, writeJson } from './sliced-json.ts';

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

  private begin(): void {
    if (!this.hasBegun) this.response.begin(200, messageHeaders);
    this.hasBegun = true;
  }

  /** @returns a promise if the caller must wait before the next write */
  write(text: string | Uint8Array, endsLine: boolean): Promise<void> | undefined {
    this.begin();
    if (this.isClosed || this.response.write(text, endsLine)) return undefined;
    this.drained ??= new Promise((resolve) => {
      this.resolveDrained = resolve;
    });
    return this.drained;
  }

  /**
   * Converts a long message while it writes it, and closes the source. With HTTP/1.1, a first pass finds the length.
   * @param heldBytes the memory that the source takes
   */
  async writeLong(type: AnyMessageCodec, source: ByteSource, heldBytes: number, form: JsonForm = {}): Promise<void> {
    const { budget, response, slices } = this;
    const checkOpen = () => {
      if (this.isClosed) throw new Error('the client has disconnected');
    };
    const write = (piece: Uint8Array, isLast: boolean) => {
      checkOpen();
      return this.write(piece, isLast);
    };
    const measured = response.beginChunk && source.reopen();
    try {
      budget?.reserve(heldBytes);
      await new Promise<void>((resolve) =>
        whenAvailable(budget, () => resolve(budget?.reserve(heldBytes + conversionBytes)), conversionBytes),
      );
      if (measured !== undefined) {
        const bytes = await measureJson(type, measured, slices, form, checkOpen).finally(() => measured.close?.());
        this.begin();
        response.beginChunk?.(bytes);
      }
      await writeJson(type, source, slices, { ...form, write });
    } finally {
      budget?.reserve(0);
      source.close?.();
    }
  }
}
