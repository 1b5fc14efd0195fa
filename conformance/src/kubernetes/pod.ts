import assert from 'node:assert/strict';
import { type Child, sleep } from '@quorate/harness';
import { responds } from '../deploy/deploy-site.ts';
import { type PodSpec, type Probe, portOf } from '../deploy/settings.ts';

interface PodSettings {
  readonly name: string;
  readonly address: string;
  readonly spec: PodSpec;
  readonly start: () => Child;
  /** Does what `kubectl exec` does. */
  readonly exec: (...command: string[]) => Promise<string>;
  /** Removes the pod from the network. */
  readonly detach: () => Promise<void>;
}

const probeDefaults = { initialDelaySeconds: 0, periodSeconds: 10, timeoutSeconds: 1, failureThreshold: 3 };

/** Probes a container as the kubelet does, and restarts the container when it exits or fails a probe. */
export class Pod {
  readonly settings: PodSettings;
  /** Tells why each restart has happened. */
  readonly restarts: string[] = [];
  child: Child;
  isReady = false;
  isDeleted = false;

  constructor(settings: PodSettings) {
    this.settings = settings;
    this.child = settings.start();
    void this.keepRunning();
  }

  private async keepRunning(): Promise<void> {
    // The first restart comes at once. Then the pause doubles from ten seconds.
    for (let pauseMs = 0; ; pauseMs = Math.max(10_000, 2 * pauseMs)) {
      const reason = await Promise.race([this.child.exited.then((exit) => `exit ${exit}`), this.probe()]);
      this.isReady = false;
      if (this.isDeleted) return;
      this.restarts.push(`${this.settings.name}: ${reason}`);
      await this.stopContainer();
      await sleep(pauseMs);
      if (this.isDeleted) return;
      this.child = this.settings.start();
    }
  }

  /** Returns the reason for a restart. */
  private async probe(): Promise<string> {
    const [{ child }, { startupProbe, readinessProbe, livenessProbe }] = [this, this.settings.spec.containers[0]];
    if (startupProbe && !(await this.verdicts(child, startupProbe).next()).value) return 'the startup probe failed';
    void (async () => {
      for await (const isUp of this.verdicts(child, readinessProbe)) this.isReady = isUp;
    })();
    if (livenessProbe === undefined) return `exit ${await child.exited}`;
    for await (const isUp of this.verdicts(child, livenessProbe)) if (!isUp) break;
    return 'the liveness probe failed';
  }

  /** Yields true for each success, and false for each failure from the threshold on, until the child exits. */
  private async *verdicts(child: Child, given: Probe = assert.fail('a probe is missing')): AsyncGenerator<boolean> {
    const [probe, { address, spec }] = [{ ...probeDefaults, ...given }, this.settings];
    const url = `http://${address}:${portOf(spec.containers[0], probe.httpGet.port)}${probe.httpGet.path}`;
    await sleep(1000 * probe.initialDelaySeconds);
    for (let failures = 0; child.exit === undefined; ) {
      const period = sleep(1000 * probe.periodSeconds);
      failures = (await responds(url, 1000 * probe.timeoutSeconds)) ? 0 : failures + 1;
      if (child.exit === undefined && (failures === 0 || failures >= probe.failureThreshold)) yield failures === 0;
      await period;
    }
  }

  /** Returns whether the container has stopped within its grace period. */
  private async stopContainer(): Promise<boolean> {
    this.child.signal('SIGTERM');
    const graceMs = 1000 * (this.settings.spec.terminationGracePeriodSeconds ?? 30);
    const hasStopped = await Promise.race([this.child.exited.then(() => true), sleep(graceMs, false)]);
    this.child.signal('SIGKILL');
    await this.child.exited;
    return hasStopped;
  }

  /** Does what `kubectl delete pod` does. */
  async delete(): Promise<void> {
    this.isDeleted = true;
    assert.ok(await this.stopContainer(), `${this.settings.name} has not stopped within its grace period`);
    await this.settings.detach();
  }

  /** Ends the pod as a failure of its node does: its connections stay open at the other end. */
  async lose(): Promise<void> {
    this.isDeleted = true;
    await this.settings.detach();
    this.child.signal('SIGKILL');
    await this.child.exited;
  }
}
