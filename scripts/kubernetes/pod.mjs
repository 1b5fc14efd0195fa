// Runs the container of a pod as the kubelet does: it probes the container, and restarts it when it exits or fails a
// probe.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { get } from 'node:http';
import { setTimeout } from 'node:timers/promises';
import { run } from '../package/commands.mjs';

/**
 * @typedef {object} PodSettings
 * @property {string} name
 * @property {string} address
 * @property {() => Promise<unknown>} detach removes the pod from the network
 * @property {any} spec of the manifest
 * @property {string[]} enter the words that run a program in the container
 * @property {string[]} command
 * @property {string} log
 */

const probeDefaults = { initialDelaySeconds: 0, periodSeconds: 10, timeoutSeconds: 1, failureThreshold: 3 };

export class Pod {
  isReady = false;
  isDeleted = false;
  /** Tells why each restart happened. @type {string[]} */
  restarts = [];
  /** @type {import('node:child_process').ChildProcess | undefined} */
  child;
  /** Resolves with the status or the signal of the latest container. @type {Promise<number | string>} */
  exited = Promise.resolve(0);

  /** @param {PodSettings} settings */
  constructor(settings) {
    this.settings = settings;
    this.name = settings.name;
    this.address = settings.address;
    this.container = settings.spec.containers[0];
    void this.keepRunning();
  }

  async keepRunning() {
    const [program, ...args] = [...this.settings.enter, ...this.settings.command];
    // The first restart comes at once. Then the pause doubles from ten seconds.
    for (let pauseMs = 0; !this.isDeleted; pauseMs = Math.max(10_000, 2 * pauseMs)) {
      const log = openSync(this.settings.log, 'a');
      this.child = spawn(program, args, { stdio: ['ignore', log, log] });
      closeSync(log);
      this.exited = once(this.child, 'exit').then(([status, signal]) => signal ?? status);
      const probing = new AbortController();
      const reason = await Promise.race([this.exited.then((how) => `exit ${how}`), this.probe(probing.signal)]);
      probing.abort();
      this.isReady = false;
      if (this.isDeleted) return;
      this.restarts.push(reason);
      await this.stopContainer();
      await setTimeout(pauseMs);
    }
  }

  /** @param {AbortSignal} signal @returns the reason for a restart */
  async probe(signal) {
    const { startupProbe, readinessProbe, livenessProbe } = this.container;
    for await (const isUp of this.verdicts(startupProbe, signal)) {
      if (!isUp) return 'the startup probe failed';
      break;
    }
    void (async () => {
      for await (const isUp of this.verdicts(readinessProbe, signal)) this.isReady = isUp;
    })();
    for await (const isUp of this.verdicts(livenessProbe, signal)) if (!isUp) break;
    return 'the liveness probe failed';
  }

  /**
   * Yields true for each success, and false for each failure from the threshold on.
   * @param {any} probe
   * @param {AbortSignal} signal
   */
  async *verdicts(probe, signal) {
    const { httpGet, initialDelaySeconds, periodSeconds, timeoutSeconds, failureThreshold } = {
      ...probeDefaults,
      ...probe,
    };
    const port = this.container.ports.find(({ name }) => name === httpGet.port)?.containerPort ?? httpGet.port;
    await setTimeout(1000 * initialDelaySeconds);
    for (let failures = 0; !signal.aborted; ) {
      const period = setTimeout(1000 * periodSeconds);
      const isUp = await responds(`http://${this.address}:${port}${httpGet.path}`, 1000 * timeoutSeconds);
      failures = isUp ? 0 : failures + 1;
      if (!signal.aborted && (isUp || failures >= failureThreshold)) yield isUp;
      await period;
    }
  }

  /** @returns whether the container has stopped within its grace period */
  async stopContainer() {
    this.child?.kill('SIGTERM');
    const graceMs = 1000 * this.settings.spec.terminationGracePeriodSeconds;
    const hasStopped = await Promise.race([this.exited.then(() => true), setTimeout(graceMs, false)]);
    this.child?.kill('SIGKILL');
    await this.exited;
    return hasStopped;
  }

  /** Does what `kubectl delete pod` does. */
  async delete() {
    this.isDeleted = true;
    if (!(await this.stopContainer())) throw new Error(`${this.name} has not stopped within its grace period`);
    await this.settings.detach();
  }

  /** Ends the pod as a failure of its node does: its connections stay open at the other end. */
  async lose() {
    this.isDeleted = true;
    await this.settings.detach();
    this.child?.kill('SIGKILL');
    await this.exited;
  }

  /** Does what `kubectl exec` does. @param {string[]} command */
  exec(...command) {
    return run('/', [...this.settings.enter, ...command]);
  }
}

/** @param {string} url @param {number} timeoutMs @returns {Promise<boolean>} */
function responds(url, timeoutMs) {
  return new Promise((resolve) => {
    const options = { agent: false, signal: AbortSignal.timeout(timeoutMs) };
    get(url, options, (response) => resolve(response.resume().statusCode === 200)).on('error', () => resolve(false));
  });
}
