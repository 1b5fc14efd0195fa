import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { SettingId } from '../http2/constants.ts';
import { data, message, openCall, unaryRequest, windowUpdate, zeros } from '../testing/raw-frames.ts';
import { RecordedServer } from '../testing/recorded-server.ts';
import { type BudgetedCall, ResponseBudget } from './response-budget.ts';
import { admissionTo, SharedMemory } from './shared-memory.ts';

const [small, step, mega] = [32 * 1024, 128 * 1024, 1_000_000];

/** Messages wait above one megabyte, and the memory is full above ten. */
function start() {
  const clock = new ManualClock();
  const events: string[] = [];
  const memory = new SharedMemory(clock, (name) => events.push(`report ${name}`), {
    waitBytes: mega,
    fullBytes: 10 * mega,
  });
  const holder = (address: string, stalledSinceMs = Number.POSITIVE_INFINITY) => ({
    address,
    resume: () => events.push(`resume ${address}`),
    disconnect: () => events.push(`disconnect ${address}`),
    stalledSinceMs: () => stalledSinceMs,
  });
  const open = (name: string, bytes = 0, stalledSinceMs?: number) => {
    const account = memory.open(holder(name, stalledSinceMs));
    account.set(bytes);
    return account;
  };
  const after = (durationMs: number) => {
    clock.advance(durationMs);
    return events.splice(0);
  };
  return { clock, memory, holder, open, after };
}

describe('the shared memory', () => {
  test('lets a new response wait above the first limit, unless it is small or complete', () => {
    const { open, memory, after } = start();
    const other = open('other', mega - small - 1);
    const account = open('a', small + 1);
    assert.deepEqual([account.mayGrow(false), memory.isTight], [true, false]);
    other.add(small);
    assert.deepEqual(
      [account.mayGrow(false, 0), open('b', 1).mayGrow(false, small - 1), memory.hasWaiting],
      [true, true, false],
    );
    assert.deepEqual([account.mayGrow(false), memory.hasWaiting], [false, true]);
    other.add(1);
    assert.deepEqual(after(0), []);
    other.add(-1);
    other.add(-1);
    assert.deepEqual([after(0), memory.hasWaiting], [['resume a'], false]);
    account.close();
    account.add(5);
    other.set(10 * mega - 1);
    assert.deepEqual([memory.bytes, account.mayGrow(false), open('c').mayGrow(false)], [10 * mega, true, true]);
    assert.equal(open('d', 1).mayGrow(false), false);
  });

  test('reserves up to twice the first limit, within 80 % of the memory', () => {
    for (const [name, usedBytes, rest, expected] of [
      ['twice the first limit', mega, mega, mega],
      ['one byte above twice the first limit', mega, mega + 1, step],
      ['80 % of the memory', 7.5 * mega, mega / 2, mega / 2],
      ['one byte above 80 %', 7.5 * mega, mega / 2 + 1, 0],
    ] as const) {
      const { open } = start();
      const first = open('first', usedBytes);
      assert.deepEqual(
        [first.request(mega), open('second').request(rest), first.request(9)],
        [mega, expected, 9],
        name,
      );
    }
  });

  test('needs no reservation for a message that stays within the first limit', () => {
    const { open } = start();
    const [first, second] = [open('first', 1), open('second')];
    assert.deepEqual([first.request(mega - 1), second.request(3 * mega)], [mega - 1, 3 * mega]);
  });

  test('gives steps to young messages within 40 %, or within 95 % beside borrowed memory', () => {
    for (const [name, usedBytes, borrowedBytes, expected] of [
      ['at 40 %', 7 * mega, 0, [step, 0]],
      ['one byte above 40 %', 7 * mega + 1, 0, [0, 0]],
      ['one step below 40 %', 7 * mega - step, 0, [step, step]],
      ['at 95 % beside borrowed memory', 9.5 * mega, 5 * mega, [step, 0]],
      ['one byte above 95 % beside borrowed memory', 9.5 * mega + 1, 5 * mega, [0, 0]],
    ] as const) {
      const { open } = start();
      open('reserved', usedBytes).request(3 * mega);
      open('proxy').borrow(borrowedBytes);
      assert.deepEqual([open('a').request(mega), open('b').request(mega)], expected, name);
    }
  });

  test('takes a step back when its message ends, and a message is young for five checks', () => {
    const { open, after, clock } = start();
    open('reserved', 7 * mega).request(3 * mega);
    const [first, second] = [open('first'), open('second')];
    assert.equal(first.request(7), 7);
    first.finishMessage();
    assert.equal(second.request(mega), step);
    after(499);
    assert.equal(open('third').request(mega), 0);
    after(1);
    assert.deepEqual([second.request(mega), first.request(mega)], [0, step]);
    assert.equal(clock.timerCount, 1);
  });

  test('gives a message of an unknown length steps first, and then a reservation', () => {
    const { open, after, clock } = start();
    const account = open('a', 2 * mega);
    assert.equal(account.request(Number.POSITIVE_INFINITY), step);
    after(500);
    assert.deepEqual([clock.timerCount, account.mayGrow(true), account.reservedBytes], [0, true, mega]);
    account.set(small + 1);
    assert.equal(account.reservedBytes, mega);
    account.set(small);
    assert.equal(account.reservedBytes, 0);
  });

  test('gives no reservation past a waiting message, and wakes it when a reservation or a waiter ends', () => {
    const { open, after, memory } = start();
    const first = open('first', 6 * mega);
    first.request(mega);
    const [long, short] = [open('long'), open('short')];
    assert.deepEqual([long.request(2 * mega), short.request(10)], [0, 0]);
    long.close();
    assert.deepEqual([after(0), short.request(10)], [['resume short'], 10]);
    open('next').request(2 * mega);
    first.borrow(500);
    assert.deepEqual([after(0), memory.borrowedBytes], [['resume next'], 500]);
    first.close();
    assert.equal(memory.borrowedBytes, 0);
  });

  test('disconnects after ten seconds the stalled clients that hold much or have a reservation', () => {
    const { open, after } = start();
    after(1000);
    open('busy', 2 * mega);
    open('small', small, 1000);
    open('large', small + 1, 1000);
    open('reserved', 0, 1000).request(mega);
    open('waiting', 2 * small).mayGrow(false);
    assert.deepEqual(after(9999), []);
    const expected = ['large', 'reserved'].flatMap((name) => [`report ${name}`, `disconnect ${name}`]);
    assert.deepEqual(after(1), [...expected, 'resume waiting']);
  });

  test('disconnects the largest clients after two checks above its limit, or at once a quarter above it', () => {
    for (const [name, bytes, delayMs] of [
      ['at the limit', 10 * mega, undefined],
      ['one byte above the limit', 10 * mega + 1, 200],
      ['a quarter above the limit', 12.5 * mega, 200],
      ['more than a quarter above the limit', 12.5 * mega + 1, 0],
    ] as const) {
      const { open, after, clock } = start();
      const others = [open('a', 3 * mega), open('b', 3 * mega)];
      const largest = open('largest', bytes - 6 * mega);
      if (delayMs !== 0) assert.deepEqual(after((delayMs ?? 1000) - 1), [], name);
      assert.deepEqual(after(1), delayMs === undefined ? [] : ['report largest', 'disconnect largest'], name);
      others[0]?.set(11 * mega);
      for (const account of [largest, ...others]) account.close();
      assert.equal(clock.timerCount, 0, name);
    }
  });

  test('has one state for the connections of a host, until the last one is closed', () => {
    const { memory, holder, open, after } = start();
    const [first, second, other] = ['h:1', 'h:2', 'g:1'].map((address) => admissionTo(memory, holder(address)));
    assert.deepEqual(
      [first?.host === second?.host, first?.host === other?.host, first?.host.isProxy],
      [true, false, false],
    );
    open('waiting', 3 * mega).mayGrow(false);
    assert.deepEqual([first?.spareBytes, first?.spareBytesMax, first?.hasWaiting], [5 * mega, 8 * mega, true]);
    first?.resumeAll();
    assert.deepEqual(after(0), ['resume waiting']);
    first?.close();
    assert.deepEqual([...memory.hosts.keys()], ['h', 'g']);
    second?.close();
    assert.deepEqual([...memory.hosts.keys()], ['g']);
  });

  test('learns from a connection since when its client has not sent or read', () => {
    const limits = { waitBytes: 1000, fullBytes: mega };
    const part = data(1, zeros(16_000));
    const requests = [openCall(1, '/t.T/Hold'), data(1, message(zeros(90_000)).subarray(0, 5)), part, part, part];
    for (const [kind, limit, progress] of [
      ['requestMemory', 'unfinished-requests', data(1, zeros(1))],
      ['responseMemory', 'unread-responses', windowUpdate(1, 1)],
    ] as const) {
      const server = new RecordedServer({ [kind]: limits }).begin([SettingId.initialWindowSize, 0]);
      server.exchange(...(kind === 'requestMemory' ? requests : [unaryRequest(1, '/t.T/Hold')]));
      server.pending[0]?.replyChunks([zeros(48_000)]);
      const waiter = server.server[kind].open({
        address: '',
        resume: () => waiter.mayGrow(false),
        stalledSinceMs: () => Number.POSITIVE_INFINITY,
        disconnect() {},
      });
      waiter.set(2 * small);
      waiter.mayGrow(false);
      server.wait(5000);
      server.exchange(progress);
      assert.deepEqual(server.wait(9999), []);
      const goaway = 'GOAWAY 1 enhanceYourCalm the memory for clients is used up';
      assert.deepEqual(server.wait(1), [`refusal ${limit}`, goaway, 'ended']);
      assert.equal(server.server.requestMemory.hosts.size, 0);
    }
  });
});

describe('the response budget', () => {
  function startBudget() {
    const { clock, open, memory } = start();
    const unsent = { queuedBytes: 0 };
    const account = open('connection');
    const budget = new ResponseBudget(clock, unsent, 100, account);
    const resumed: string[] = [];
    const call = (bytes: number, name?: string) => {
      const one: BudgetedCall = { reservedBytes: 0, restBytes: undefined, waitingForBudget: null };
      budget.reserve(one, bytes);
      if (name !== undefined) budget.wait(one, () => resumed.push(name));
      return one;
    };
    const take = () => {
      clock.settle();
      return resumed.splice(0);
    };
    return { budget, unsent, call, take, memory, account, open };
  }

  test('counts the unsent bytes for all calls, and the reservations of others for all but the largest', () => {
    const { budget, unsent, call, memory } = startBudget();
    const calls = [call(60), call(60), call(40), call(0)];
    const available = (queuedBytes: number) => {
      unsent.queuedBytes = queuedBytes;
      return calls.map((one) => Number(budget.isAvailableFor(one))).join('');
    };
    assert.deepEqual([0, 1, 100, 101].map(available), ['1100', '1000', '1000', '0000']);
    budget.release(calls[0] as BudgetedCall);
    assert.deepEqual([available(0), available(1), memory.bytes], ['1111', '0110', 100]);
  });

  test('resumes started calls first and new ones in order, and a call that has ended at once', () => {
    const { budget, unsent, call, take } = startBudget();
    unsent.queuedBytes = 101;
    const [, ended] = [call(0, 'first'), call(0, 'ended'), call(0, 'last'), call(5, 'started')];
    budget.release(ended);
    budget.onBytesReleased();
    assert.deepEqual([take(), budget.waitingCount], [['ended'], 3]);
    unsent.queuedBytes = 0;
    budget.onBytesReleased();
    assert.deepEqual([take(), budget.waitingCount], [['started', 'first', 'last'], 0]);
  });

  test('lets the next largest call continue when the largest one has ended', () => {
    const { budget, call, take } = startBudget();
    const largest = call(300);
    for (const bytes of [150, 200, 160]) call(bytes, `${bytes}`);
    budget.release(largest);
    assert.deepEqual(take(), ['200']);
  });

  test('gives up the shared reservation of a response when that response ends', () => {
    const { budget, call, account, open } = startBudget();
    open('other', 2 * mega);
    const [kept, ending, empty] = [call(2 * small), call(3 * small), call(0)];
    ending.restBytes = 1000;
    assert.deepEqual([budget.isAvailableFor(ending), account.reservedBytes], [true, 1000]);
    budget.release(empty);
    assert.equal(account.reservedBytes, 1000);
    budget.release(ending);
    assert.deepEqual([account.reservedBytes, budget.isAvailableFor(kept)], [0, true]);
  });
});
