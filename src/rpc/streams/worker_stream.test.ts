import assert from 'node:assert/strict';
import { type Duplex, duplexPair } from 'node:stream';
import { test } from 'node:test';
import { type Clock, CodedError } from '../../base/index.ts';
import { TransportError, transportErrorCodes } from '../errors.ts';
import { type Serve, WorkerStream } from './worker_stream.ts';

/** Its timers run when it is told that time has passed. */
class HandClock implements Clock {
  #nowMs = 0;
  readonly #timers = new Set<{ readonly atMs: number; readonly run: () => void }>();

  nowMs(): number {
    return this.#nowMs;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  after(delayMs: number, run: () => void): { cancel: () => void } {
    const timer = { atMs: this.#nowMs + delayMs, run };
    this.#timers.add(timer);
    return { cancel: () => this.#timers.delete(timer) };
  }

  pass(ms: number): void {
    this.#nowMs += ms;
    for (const timer of [...this.#timers])
      if (timer.atMs <= this.#nowMs && this.#timers.delete(timer)) timer.run();
  }
}

const echo: Serve = async (kind, payload) => Uint8Array.of(kind, ...payload);

function newStream(stream: Duplex, serve: Serve = echo, clock: Clock = new HandClock()) {
  const ends: string[] = [];
  const line = new WorkerStream(stream, { peer: 'b', clock, serve, onEnd: (reason) => ends.push(reason) });
  return { line, ends };
}

const coded = (code: string) => (error: unknown) => error instanceof CodedError && error.code === code;

test('both sides ask and answer, in one packet what one turn brings', async () => {
  const [ours, theirs] = duplexPair();
  let packets = 0;
  theirs.on('data', () => packets++);
  const [{ line }, { line: other }] = [newStream(ours), newStream(theirs)];
  const questions = Array.from({ length: 50 }, (_, i) => line.ask(i, Uint8Array.of(i, 7)));
  const back = other.ask(3, new Uint8Array());
  const responses = await Promise.all(questions);
  assert.deepEqual(
    responses.map((response) => [...response]),
    questions.map((_, i) => [i, i, 7]),
  );
  assert.deepEqual([...(await back)], [3]);
  assert.ok(packets <= 2, `${packets} packets`);
});

test('what is long comes in pieces, and errors keep their code', async () => {
  const [ours, theirs] = duplexPair({ highWaterMark: 1000 });
  const { line } = newStream(ours);
  newStream(theirs, async (kind, payload) => {
    if (kind === 1) throw new CodedError('not_owner', 'somebody else has it');
    return payload.slice().reverse();
  });
  const long = Uint8Array.from({ length: 300_000 }, (_, i) => i % 251);
  const [response] = await Promise.all([
    line.ask(0, long),
    assert.rejects(line.ask(1, long), coded('not_owner')),
  ]);
  assert.deepEqual(response, long.slice().reverse());
});

test('who waits is told when the line ends, whatever ended it', async () => {
  const [ours, theirs] = duplexPair();
  const { line, ends } = newStream(ours);
  const lost = assert.rejects(line.ask(0, new Uint8Array(9)), coded(transportErrorCodes.unavailable));
  theirs.write('this is no packet of ours');
  await lost;
  assert.equal(ends.length, 1);
  await assert.rejects(line.ask(0, new Uint8Array()), TransportError);
});

test('a slow answer fails alone, a silent node ends the line', async () => {
  const clock = new HandClock();
  const [ours, theirs] = duplexPair();
  const { line, ends } = newStream(ours, echo, clock);
  newStream(
    theirs,
    (kind, payload) => (kind === 0 ? new Promise(() => undefined) : echo(kind, payload)),
    clock,
  );
  const slow = assert.rejects(line.ask(0, new Uint8Array()), coded(transportErrorCodes.deadline));
  clock.pass(3_000);
  await line.ask(1, new Uint8Array());
  clock.pass(3_000);
  await slow;
  assert.deepEqual(ends, []);

  const silent = assert.rejects(line.ask(0, new Uint8Array()), coded(transportErrorCodes.unavailable));
  clock.pass(6_000);
  await silent;
  assert.equal(ends.length, 1);
});
