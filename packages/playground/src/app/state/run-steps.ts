import type { RunSteps } from '@quorate/simulated-io';

/** The browser draws the page and handles input between two batches at the latest. */
const stepsPerBatchMax = 64;

/**
 * Runs each step in a task of its own, because a browser settles all promises between two tasks. Messages are the only
 * tasks without a minimum delay.
 */
export const runSteps: RunSteps = (step) =>
  new Promise((resolve, reject) => {
    const { port1: receiver, port2: sender } = new MessageChannel();
    let isOver = false;
    let batch = 2;
    let left = 0;
    const sendBatch = () => {
      batch = Math.min(2 * batch, stepsPerBatchMax);
      for (left = 0; left < batch; left++) sender.postMessage(null);
    };
    const end = (settle: () => void) => {
      isOver = true;
      receiver.close();
      settle();
    };
    receiver.onmessage = () => {
      if (isOver) return;
      try {
        if (!step()) end(resolve);
        else if (--left === 0) sendBatch();
      } catch (error) {
        end(() => reject(error));
      }
    };
    sendBatch();
  });
