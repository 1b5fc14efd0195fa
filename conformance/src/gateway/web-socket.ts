import { waitUntil } from '@quorate/harness';
import { WebSocket } from 'ws';
import type { ServerRole } from '../grpc/pair.ts';
import { showBody } from './format-response.ts';
import type { HttpPair } from './http-pair.ts';

const WAIT_MS = 10_000;

/** The subprotocols and headers of a new WebSocket. */
interface Opening {
  readonly protocols?: readonly string[];
  readonly headers?: Readonly<Record<string, string>>;
}

/** A WebSocket client with its received frames. */
class WebSocketClient {
  readonly frames: string[] = [];
  closed = '';
  readonly socket: WebSocket;

  constructor(endpoint: string, path: string, { protocols = [], headers = {} }: Opening) {
    this.socket = new WebSocket(`ws://${endpoint}${path}`, [...protocols], { headers });
    this.socket.on('message', (frame, isBinary) => this.frames.push(`${isBinary ? 'binary ' : ''}${String(frame)}`));
    this.socket.on('close', (code) => {
      this.closed = String(code);
    });
    this.socket.on('error', (error) => {
      this.closed = error.message;
    });
  }

  show(): string {
    const frames = this.frames.map((frame) => showBody(frame));
    return [`protocol ${this.socket.protocol}`, ...frames, `closed ${this.closed}`, ''].join('\n');
  }
}

export interface Dialogue {
  readonly path: string;
  readonly opening?: Opening | ((role: ServerRole) => Opening);
  /** The frames to send, each after this number of received frames. */
  readonly send: readonly (readonly [afterFrames: number, text: string])[];
  /** The number of frames to wait for; by default until the connection closes. */
  readonly frames?: number;
}

/** Runs the same exchange with both servers and compares the result. */
export async function compareWebSocket(http: HttpPair, name: string, dialogue: Dialogue): Promise<void> {
  const { pair } = http;
  const { opening = {} } = dialogue;
  await pair.compare(name, async (_, role) => {
    const client = new WebSocketClient(
      pair.server(role).endpoint,
      dialogue.path,
      typeof opening === 'function' ? opening(role) : opening,
    );
    try {
      for (const [frames, text] of dialogue.send) {
        const isReady = () => client.socket.readyState === WebSocket.OPEN && client.frames.length >= frames;
        await waitUntil(`${name}: ${frames} frames`, WAIT_MS, isReady);
        client.socket.send(text);
      }
      const { frames } = dialogue;
      await waitUntil(`${name}: the end`, WAIT_MS, () =>
        frames === undefined ? client.closed !== '' : client.frames.length >= frames,
      );
      return client.show();
    } finally {
      client.socket.terminate();
    }
  });
}
