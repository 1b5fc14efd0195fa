import { setImmediate } from 'node:timers';
import type { RunSteps } from '../scheduler.ts';

/** The number of steps in one turn of the event loop. Node.js runs all settled promises between two steps anyway. */
const stepsPerTurn = 64;

/** Runs the steps as callbacks of the Node.js event loop, which runs all settled promises between two callbacks. */
export const runSteps: RunSteps = (step) =>
  new Promise((resolve, reject) => {
    let isOver = false;
    const runStep = () => {
      if (isOver) return;
      try {
        if (step()) return;
        isOver = true;
        resolve();
      } catch (error) {
        isOver = true;
        reject(error);
      }
    };
    const runTurn = () => {
      if (isOver) return;
      for (let i = 0; i < stepsPerTurn; i++) setImmediate(runStep);
      setImmediate(runTurn);
    };
    runTurn();
  });
