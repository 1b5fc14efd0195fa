import { batch, computed, type ReadonlySignal, type Signal, signal } from '@preact/signals';
import type { Timer } from '@quorate/base';
import { isFailure, metricsOf } from '@quorate/doctor';
import { noResponse } from '../../gateway/errors.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { pageClock } from '../../gateway/page-clock.ts';
import { type Examination, type ExamineOptions, examineCluster, loadOf, responds } from './examine-cluster.ts';
import type { HistoryCheck } from './history-check.ts';
import { LoadHistory } from './load-history.ts';
import { MetricsHistory } from './metrics-history.ts';
import { attempt, type Caller, notAsked, responseMs } from './read-endpoint.ts';

const intervalMs = 2_000;
/** The page reports a silent server after `responseMs`, but still accepts its response for this time. */
const patienceMs = 30_000;

/** Examines the cluster at an interval while the page is visible, so that every view knows about an outage. */
export class ClusterMonitor {
  /** The last result. It stays while the server does not respond. */
  readonly examination: Signal<Examination | undefined> = signal(undefined);
  /** Tells why the server does not respond. */
  readonly error: Signal<unknown> = signal(undefined);
  /** Counts how often the server has lost or regained its quorum, or has come back. The views then read again. */
  readonly changes: Signal<number> = signal(0);
  /** It changes with the users and roles. It comes from the metrics, which need no token. */
  readonly authRevision: ReadonlySignal<number | undefined> = computed(() => {
    const reading = this.examination.value?.source.reading;
    return reading === undefined || isFailure(reading) ? undefined : metricsOf(reading)?.authRevision;
  });
  /** The user has asked to remove the only member that the page can call, and the cluster has not refused. */
  readonly isRemovingOwnMember: Signal<boolean> = signal(false);
  /** That member has stopped serving, which tells nothing about the other members. */
  readonly hasLostOwnMember: ReadonlySignal<boolean> = computed(
    () => this.isRemovingOwnMember.value && this.gateway.service.value !== 'full',
  );
  readonly metrics = new MetricsHistory();
  readonly load = new LoadHistory();
  private readonly gateway: Gateway;
  private readonly onOtherHistory: () => void;
  private readonly history: HistoryCheck;
  private round = new AbortController();
  private timer: Timer | undefined;
  /** The number of views that show the load or the state of all members. */
  private viewers = 0;

  constructor(gateway: Gateway, history: HistoryCheck, onOtherHistory: () => void) {
    this.gateway = gateway;
    this.history = history;
    this.onOtherHistory = onOtherHistory;
  }

  /** The monitor runs until the session of its gateway ends. */
  start(): void {
    let last = this.gateway.service.peek();
    this.gateway.service.subscribe((service) => {
      if (service === last) return;
      last = service;
      if (service !== 'none') this.changes.value = this.changes.peek() + 1;
      // A read has noticed the loss first.
      if (service === 'local' && this.examination.peek()?.source.read === 'served') this.refresh();
    });
    document.addEventListener('visibilitychange', this.refresh, { signal: this.gateway.signal });
    this.gateway.signal.addEventListener('abort', this.refresh);
    this.refresh();
  }

  /** Reads the load too, until the returned function is called. */
  addViewer(): () => void {
    this.viewers++;
    this.refresh();
    return () => void this.viewers--;
  }

  /** Examines the cluster now. */
  readonly refresh = (): void => {
    this.round.abort();
    this.timer?.cancel();
    if (document.hidden || this.gateway.signal.aborted) return;
    this.round = new AbortController();
    const { signal } = this.round;
    this.examine(signal)
      .catch((error: unknown) => signal.aborted || this.fail(error instanceof DOMException ? noResponse() : error))
      .then(() => {
        if (!signal.aborted) this.timer = pageClock.setTimer(intervalMs, this.refresh);
      });
  };

  private async examine(signal: AbortSignal): Promise<void> {
    const { gateway } = this;
    const previous = this.examination.peek();
    const caller = { gateway, token: gateway.token, signal };
    const isWell =
      gateway.service.peek() === 'full' &&
      previous !== undefined &&
      previous.view.members.length > 0 &&
      previous.findings.every(({ severity }) => severity === 'note');
    // Each use renews a token, but an idle page must let it expire.
    const isQuiet = isWell && this.viewers === 0 && caller.token !== '';
    const list = isQuiet ? notAsked : await this.readMembers(caller);
    const historyAfterMs = this.viewers > 0 ? this.load.historyAfterMs : undefined;
    const examination = await examineCluster(caller, { list, previous, isQuiet, historyAfterMs });
    const isOther = await this.history.isOther(caller, examination.source);
    if (signal.aborted) return;
    if (isOther) this.onOtherHistory();
    else batch(() => this.accept(examination));
  }

  /** @throws if the server does not respond */
  private async readMembers(caller: Caller): Promise<ExamineOptions['list']> {
    const silence = pageClock.setTimer(responseMs, () => caller.signal.aborted || this.fail(noResponse()));
    const call = (signal: AbortSignal) => this.gateway.callOnce('cluster/member/list', {}, caller.token, { signal });
    const list = await attempt(caller, call, patienceMs);
    silence.cancel();
    if (isFailure(list) && !list.isRejection) throw list.error;
    return list;
  }

  private accept(examination: Examination): void {
    const { endpoints, source } = examination;
    const { gateway } = this;
    // `quorate dashboard` leaves an endpoint that fails, but not one that has lost its quorum.
    const hasWeakEndpoint = endpoints.some((one) => responds(one) && one.read !== 'served');
    gateway.preferredEndpoint = hasWeakEndpoint ? source.endpoint : undefined;
    this.metrics.add(endpoints.find(({ metricsText }) => metricsText !== undefined)?.metricsText, Date.now());
    const load = loadOf(examination);
    if (load !== undefined) this.load.add(load.members, Date.now());
    this.examination.value = examination;
    this.error.value = undefined;
    gateway.service.value = source.read === 'served' ? 'full' : 'local';
  }

  private fail(error: unknown): void {
    batch(() => {
      this.error.value = error;
      this.gateway.service.value = 'none';
    });
  }
}
