/** Keeps the canary alert firing, as an outside Prometheus would, and watches it in the Alertmanager API. */
import { failureText, get, type Request, type Response } from './connection.ts';
import { type Context, runEvery } from './context.ts';
import { Flaps } from './flaps.ts';

const api = '/alertmanager/api/v2';
const lookMs = 1_000;
const renewMs = 30_000;
const lifetimeMs = 240_000;
/** Longer than a node waits for a leader. */
const deadlineMs = 7_000;

export interface AlertOptions {
  /** Whether the alert takes its routes like any other. */
  readonly notify: boolean;
  readonly labels: Readonly<Record<string, string>>;
}

interface ListedAlert {
  readonly fingerprint: string;
  readonly startsAt: string;
  readonly receivers: readonly { readonly name: string }[];
}

const listOf = <T>(response: Response | undefined): T[] | undefined =>
  response?.status === 200 && Array.isArray(response.json) ? response.json : undefined;

export class CanaryAlert {
  readonly #context: Context;
  readonly #options: AlertOptions;
  readonly #flaps = new Flaps();
  #renewedMs: number | undefined;
  #fingerprint: string | undefined;
  #refusedMs: number | undefined;

  constructor(context: Context, options: AlertOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** Null until the alert has been looked for. */
  get flaps(): number | null {
    return this.#fingerprint === undefined && this.#flaps.count === 0 ? null : this.#flaps.count;
  }

  run(signal: AbortSignal): Promise<void> {
    return runEvery(this.#context.clock, lookMs, signal, () => this.step(signal));
  }

  async step(signal: AbortSignal): Promise<void> {
    const { nowMs } = this.#context;
    if (this.#renewedMs !== undefined && nowMs() >= this.#renewedMs + lifetimeMs - deadlineMs)
      this.#flaps.expire();
    if (nowMs() >= (this.#renewedMs ?? this.#refusedMs ?? 0) + renewMs) await this.#renew(signal);
    if (this.#renewedMs !== undefined) await this.#look(signal);
  }

  /** The cluster keeps the earliest start that it knows, so an alert that it has forgotten comes back with a later one. */
  #post(startsAtMs: number, endsAtMs: number): Request {
    const { notify, labels } = this.#options;
    const alert = {
      labels: { alertname: 'TorchringDrill', ...labels, drill: this.#context.id },
      annotations: { summary: 'Canary alert of "torchring cluster drill". No action is needed.' },
      startsAt: new Date(startsAtMs).toISOString(),
      endsAt: new Date(endsAtMs).toISOString(),
    };
    return {
      method: 'POST',
      path: notify ? `${api}/alerts` : `${api}/alerts/canary`,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify([alert]),
      deadlineMs,
    };
  }

  async #renew(signal: AbortSignal): Promise<void> {
    const { endpoints, nowMs, tell } = this.#context;
    const sentMs = nowMs();
    const response = await endpoints
      .next('alert')
      .send({ ...this.#post(sentMs, sentMs + lifetimeMs), signal });
    if (response?.status === 200) this.#renewedMs = sentMs;
    else if (response !== undefined && this.#renewedMs === undefined && isPermanent(response)) {
      const reason = response.status === 404 ? `${api}/alerts/canary was not found` : failureText(response);
      if (this.#refusedMs === undefined) tell(`Alerts are not tested: ${reason}`);
      this.#refusedMs = sentMs;
    }
  }

  async #look(signal: AbortSignal): Promise<void> {
    const { id, endpoints, tell } = this.#context;
    const endpoint = endpoints.next('alerts');
    const request = get(`${api}/alerts`, { filter: `drill="${id}"` }, deadlineMs);
    const listed = listOf<ListedAlert>(await endpoint.send({ ...request, signal }));
    if (listed === undefined) return;
    const [alert] = listed;
    if (alert !== undefined && this.#fingerprint === undefined) {
      this.#fingerprint = alert.fingerprint;
      const receivers = alert.receivers.map(({ name }) => name).join(', ');
      tell(`The canary alert is firing and is routed to ${receivers || 'no receiver'}`);
    }
    if (this.#flaps.observe(alert && Date.parse(alert.startsAt)))
      tell(`The canary alert ${alert === undefined ? 'is missing' : 'started anew'} at ${endpoint.name}`);
  }

  /** Resolves the alert. Returns the number of notifications that were delivered while it fired, if any were to be. */
  async finish(): Promise<number | null> {
    if (this.#renewedMs === undefined) return null;
    const { nowMs, tell } = this.#context;
    const parameters = {
      fingerprint: this.#fingerprint ?? '',
      outcome: 'delivered',
      limit: '0',
      partial_response: 'false',
    };
    const history = this.#options.notify
      ? listOf(await this.#sendToAny(get(`${api}/notifications`, parameters, deadlineMs)))
      : undefined;
    if ((await this.#sendToAny(this.#post(nowMs(), nowMs()))) === undefined)
      tell(`Failed to resolve the canary alert; it expires within ${lifetimeMs / 60_000} minutes`);
    return history?.length ?? null;
  }

  async #sendToAny(request: Request): Promise<Response | undefined> {
    for (let attempt = 0; attempt < 3; attempt++) {
      const response = await this.#context.endpoints.next('alert').send(request);
      if (response?.status === 200) return response;
    }
    return undefined;
  }
}

const isPermanent = ({ status }: Response): boolean => status < 500 || status === 501;
