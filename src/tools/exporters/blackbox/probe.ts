/** One run of a prober: its metrics, its log and the resources to release when it ends. */
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import { Exposition } from '../exposition.ts';
import { stopwatch } from '../timing.ts';

export interface IpSettings {
  readonly preferred: string;
  readonly fallback: boolean;
}

/** Resolves if the probe succeeded, and rejects with the reason otherwise. */
export type Prober = ((probe: Probe) => Promise<void>) & {
  /** Set if the module needs what only blackbox_exporter has. Every probe fails with this reason. */
  readonly unsupported?: string;
};

function addressBytes(address: string): number[] {
  if (address.includes('.') && !address.includes('%'))
    return address.replace(/.*:/, '').split('.').map(Number);
  const [head = [], tail = []] = address.split('::').map((half) => half.split(':').filter(Boolean));
  return [...head, ...Array<string>(8 - head.length - tail.length).fill('0'), ...tail]
    .map((group) => Number.parseInt(group, 16))
    .flatMap((group) => [group >> 8, group & 0xff]);
}

const fnv1a = (bytes: number[]): number =>
  bytes.reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193) >>> 0, 0x811c9dc5);

export class Probe {
  readonly out: Exposition = new Exposition();
  readonly lines: string[] = [];
  readonly target: string;
  /** The request's `hostname` parameter, which sets the Host header and the TLS server name. */
  readonly hostname: string;
  readonly #cleanups: (() => void)[] = [];
  readonly #phaseSeconds = new Map<string, number>();
  #phaseMetric = '';
  #hasEnded = false;

  constructor(target: string, hostname: string) {
    this.target = target;
    this.hostname = hostname;
  }

  log(message: string, level = 'INFO'): void {
    this.lines.push(`time=${new Date().toISOString()} level=${level} msg=${JSON.stringify(message)}`);
  }

  /** Throws if the probe has already timed out, which stops the prober. */
  onEnd(cleanup: () => void): void {
    this.#cleanups.push(cleanup);
    if (!this.#hasEnded) return;
    this.end();
    throw new Error('timeout');
  }

  end(): void {
    this.#hasEnded = true;
    for (const cleanup of this.#cleanups.splice(0).reverse()) cleanup();
  }

  /** A signal that aborts when the probe ends. */
  createSignal(): AbortSignal {
    const controller = new AbortController();
    this.onEnd(() => controller.abort());
    return controller.signal;
  }

  /** Destroys the socket when the probe ends. Its errors reach whatever is waiting on it. */
  own<T extends Socket>(socket: T): T {
    socket.on('error', () => socket.destroy());
    this.onEnd(() => socket.destroy());
    return socket;
  }

  /** Exports 0 until the returned function sets the value. */
  gauge(name: string, help: string): (value: number | boolean) => void {
    this.out.set(name, help, 0);
    return (value) => this.out.set(name, help, Number(value));
  }

  declarePhases(prober: string, phases: readonly string[]): void {
    this.#phaseMetric = `probe_${prober}_duration_seconds`;
    for (const phase of phases) this.addPhase(phase, 0);
  }

  addPhase(phase: string, seconds: number): void {
    const total = (this.#phaseSeconds.get(phase) ?? 0) + seconds;
    this.#phaseSeconds.set(phase, total);
    this.out.set(this.#phaseMetric, 'Duration of the probe by phase.', total, { phase });
  }

  async timed<T>(phase: string, work: () => Promise<T>): Promise<T> {
    const elapsed = stopwatch();
    try {
      return await work();
    } finally {
      this.addPhase(phase, elapsed());
    }
  }

  async resolve(host: string, { preferred, fallback }: IpSettings): Promise<string> {
    const setSeconds = this.gauge('probe_dns_lookup_time_seconds', 'Duration of the name lookup.');
    const setProtocol = this.gauge('probe_ip_protocol', 'IP version: 4 or 6.');
    const setHash = this.gauge('probe_ip_addr_hash', 'Hash of the IP address, to detect changes.');
    const elapsed = stopwatch();
    const found = await lookup(host, { all: true }).finally(() => setSeconds(elapsed()));
    const { address } =
      found.find(({ family }) => `ip${family}` === preferred) ?? (fallback ? found.at(-1) : undefined) ?? {};
    if (address === undefined) throw new Error(`${host} has no ${preferred} address`);
    setProtocol(isIP(address));
    setHash(fnv1a(addressBytes(address)));
    this.log(`Resolved ${host} to ${address}`);
    return address;
  }

  async connect(host: string, port: number, source = ''): Promise<Socket> {
    const socket = this.own(
      connect({ host, port, noDelay: true, ...(source === '' ? {} : { localAddress: source }) }),
    );
    await once(socket, 'connect');
    this.log(`Connected to ${host} port ${port}`);
    return socket;
  }
}
