/** Clients of the stack's Service that keep working during the switch: a dashboard, and a sender of remote writes. */
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { pushedBody } from '../../../../src/formats/remote/testing/pushed_bodies.ts';
import { PrometheusStoppingError, request, samplesOf, serviceUrl } from './stack.ts';

const pauseMs = 1_000;

export class Clients {
  readonly #acknowledgedMs: number[] = [];
  readonly #faults: string[] = [];
  #cutConnections = 0;
  #isStopped = false;
  readonly #loops: Promise<unknown>;

  /** Up to `historyEndMs`, every response must have at least `samplesMin` samples. */
  constructor(historyEndMs: number, samplesMin: number) {
    const query = async (): Promise<void> => {
      const samples = (await samplesOf('shop_orders_total', historyEndMs))[0]?.values.length ?? 0;
      if (samples < samplesMin) throw new Error(`only ${samples} of ${samplesMin} samples`);
    };
    this.#loops = Promise.all([this.#repeat(query), this.#repeat(() => this.#push())]);
  }

  async #push(): Promise<void> {
    const timeMs = Date.now();
    const body = pushedBody(1, [{ __name__: 'shop_pushed', job: 'pusher' }], timeMs);
    const headers = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' };
    const response = await request(`${serviceUrl()}/api/v1/write`, { method: 'POST', headers, body });
    if (response.ok) this.#acknowledgedMs.push(timeMs);
    // A sender repeats a request after a 5xx.
    else if (response.status < 500) throw new Error(`push: ${response.status} ${await response.text()}`);
  }

  async #repeat(work: () => Promise<void>): Promise<void> {
    for (; !this.#isStopped; await setTimeout(pauseMs))
      await work().catch((error: unknown) => {
        if (error instanceof TypeError || error instanceof PrometheusStoppingError) this.#cutConnections++;
        else this.#faults.push(`${new Date().toISOString()} ${error}`);
      });
  }

  /** A Prometheus stops serving before it has left the Service, so a few requests get its 503 or are refused. */
  async stopAndCheck(stoppedServers: number): Promise<void> {
    this.#isStopped = true;
    await this.#loops;
    assert.deepEqual(this.#faults, []);
    assert.ok(this.#cutConnections <= 6 * stoppedServers, `${this.#cutConnections} connections failed`);
    assert.ok(this.#acknowledgedMs.length > 10);
  }

  /** The times of the acknowledged samples that a query does not return. */
  async missingPushes(): Promise<number[]> {
    const stored = new Set(
      (await samplesOf('shop_pushed'))[0]?.values.map(([time]) => Math.round(time * 1000)),
    );
    return this.#acknowledgedMs.filter((timeMs) => !stored.has(timeMs));
  }
}
