import type { WatchOutput } from '@quorate/state-machine';
import type { GrpcServer, StreamCall } from '@quorate/transport';
import { meterOf } from '../load/request-meter.ts';
import { LongResponse } from './long-response.ts';
import type { MemberContext } from './member-context.ts';

interface WatchOutputDeps {
  readonly member: MemberContext;
  readonly server: GrpcServer;
  /** The output calls it after the hub has handled a drain. */
  readonly onResume: () => void;
  /** The output calls it when a long response has ended the call. */
  readonly onEnd: () => void;
}

/** Writes the responses of a watch stream to its call, and counts their bytes for the watched key. */
export function watchOutputOf({ member, server, onResume, onEnd }: WatchOutputDeps, call: StreamCall): WatchOutput {
  const meter = meterOf(call);
  const longResponse = () => new LongResponse({ member, memory: server.responseMemory }, call);
  return {
    send(head, body, watchedKey) {
      if (watchedKey !== undefined) meter?.selectWatcher(watchedKey);
      return call.writeShared(head, body);
    },
    sendCopy(response, watchedKey) {
      meter?.selectWatcher(watchedKey);
      return call.write(response);
    },
    hasCapacity: () => call.hasCapacity(),
    onDrain: (callback) =>
      call.onDrain(() => {
        callback();
        onResume();
      }),
    long: {
      lacksMemory: () => server.lacksStreamMemory,
      async send(source, watchedKey) {
        meter?.selectWatcher(watchedKey);
        const isOpen = await longResponse().write(source);
        if (!isOpen) onEnd();
        return isOpen;
      },
      fail(error) {
        longResponse().failWith(error);
        onEnd();
      },
    },
  };
}
