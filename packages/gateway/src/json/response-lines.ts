import { httpStatusOf } from '@quorate/api';
import { type CallBudget, GrpcStatus, type LocalStream, type SharedMessage } from '@quorate/transport';
import type { HttpResponse } from '../http-types.ts';
import type { GatewayCall } from './gateway-call.ts';
import { errorHeaders, errorLine, messageHeaders, resultLine, writeResultLine } from './json-responses.ts';
import { unslicedBytesMax } from './sliced-json.ts';

/** Sends the messages of a stream as lines. The first line also sends the headers. */
export class ResponseLines {
  private readonly call: GatewayCall;
  private readonly response: HttpResponse;
  private readonly budget: CallBudget;
  private headersSent = false;
  private isClosed = false;
  /** It resolves when the client has read enough, or has disconnected. It is undefined while nobody must wait. */
  private drained: Promise<void> | undefined;
  private resolveDrained = () => {};
  /** It resolves after the long line that is being sent. */
  private longLine: Promise<void> | undefined;

  constructor(call: GatewayCall, response: HttpResponse, budget: CallBudget) {
    this.call = call;
    this.response = response;
    this.budget = budget;
  }

  follow(stream: LocalStream): void {
    const { response } = this;
    const pauseFor = (sent: Promise<void> | undefined) => {
      if (sent === undefined) return;
      stream.pause();
      sent.then(stream.resume, stream.cancel);
    };
    stream.onMessage((message) => pauseFor(this.send(message.length, message.length, () => message)));
    stream.onShared?.((message) => pauseFor(this.sendShared(message)));
    stream.onEnd(({ code, message }) => {
      const end = () => this.end(code, message);
      if (this.longLine === undefined) end();
      else this.longLine.then(end, end);
    });
    const onDrain = () => {
      this.drained = undefined;
      this.resolveDrained();
    };
    response.onDrain(onDrain);
    response.onClose(() => {
      this.isClosed = true;
      stream.cancel();
      onDrain();
    });
  }

  end(code: number, message: string): void {
    if (code !== GrpcStatus.ok) {
      if (!this.headersSent) this.response.begin(httpStatusOf(code), errorHeaders(code, message));
      this.response.write(errorLine(code, message));
    } else if (!this.headersSent) {
      this.response.begin(200, []);
    }
    this.response.end();
  }

  /** The first stream that gets a shared body counts its memory. */
  private sendShared(message: SharedMessage): Promise<void> | undefined {
    const { countedBodies } = this.call;
    const heldBytes = countedBodies.has(message.body) ? 0 : message.length;
    countedBodies.add(message.body);
    return this.send(message.length, heldBytes, () => message.join());
  }

  /** @param heldBytes the memory that the message takes before `read` is called */
  private send(bytes: number, heldBytes: number, read: () => Uint8Array): Promise<void> | undefined {
    if (bytes <= unslicedBytesMax) return this.write(resultLine(this.call.method.response, read()), true);
    this.longLine = this.sendLong(bytes, heldBytes, read).finally(() => {
      this.longLine = undefined;
      this.budget.reserve(0);
    });
    return this.longLine;
  }

  private async sendLong(bytes: number, heldBytes: number, read: () => Uint8Array): Promise<void> {
    const { budget, call } = this;
    // A stream that has reserved nothing would pass as one with a short message.
    budget.reserve(Math.max(heldBytes, unslicedBytesMax));
    await new Promise<void>((resolve) =>
      budget.whenAvailable(() => {
        budget.reserve(bytes);
        resolve();
      }),
    );
    if (this.isClosed) return;
    await writeResultLine(call.method.response, read(), call.slices, (piece, isLast) => this.write(piece, isLast));
  }

  private write(text: string | Uint8Array, endsLine: boolean): Promise<void> | undefined {
    if (!this.headersSent) this.response.begin(200, messageHeaders);
    this.headersSent = true;
    if (this.isClosed || this.response.write(text, endsLine)) return undefined;
    this.drained ??= new Promise((resolve) => {
      this.resolveDrained = resolve;
    });
    return this.drained;
  }
}
