/** The URLs through which a drill reaches the cluster: those it was given, and the nodes' own addresses where they respond. */

import { errorText } from '../../lib/base/index.ts';
import { shownUrl } from '../../lib/http/index.ts';
import type { ClusterOverview } from '../../server/api/index.ts';
import { type Connection, dataOf, get, type Request, type Response } from './connection.ts';

const probeDeadlineMs = 2_000;
export const clusterRequest: Request = get('/api/v1/cluster', {}, 5_000);

export class Endpoint {
  readonly #connection: Connection;
  readonly name: string;
  /** Requests avoid an endpoint that is down until it reports ready again. */
  isUp = true;
  /** Why the last request got no response. */
  error = '';

  constructor(connection: Connection) {
    this.#connection = connection;
    this.name = shownUrl(connection.url);
  }

  /** Undefined when no response arrived. */
  async send(request: Request): Promise<Response | undefined> {
    try {
      return await this.#connection.request(request);
    } catch (error) {
      if (request.signal?.aborted !== true) this.isUp = false;
      this.error = errorText(error);
      return undefined;
    }
  }

  async probe(signal: AbortSignal): Promise<void> {
    const response = await this.send({
      method: 'GET',
      path: '/-/ready',
      deadlineMs: probeDeadlineMs,
      signal,
    });
    this.isUp = response?.status === 200;
  }

  get url(): string {
    return this.#connection.url;
  }

  close(): Promise<void> {
    return this.#connection.close();
  }
}

const isLoopback = ({ hostname }: URL): boolean => /^(localhost|127\.[\d.]+|\[::1\])$/.test(hostname);

/**
 * Where a node may be reachable: at its address with the scheme, credentials and path of the given URL, or without the
 * path, which may be a proxy's. The loopback address of a remote node is this machine's, so it is not tried.
 */
export function nodeUrls(given: string, httpAddress: string): string[] {
  const url = new URL(given);
  const node = URL.parse(`${url.protocol}//${httpAddress}`);
  if (node === null || (isLoopback(node) && !isLoopback(url))) return [];
  node.username = url.username;
  node.password = url.password;
  return [...new Set([new URL(url.pathname, node).href, node.href])].map((href) => href.replace(/\/$/, ''));
}

export class Endpoints {
  readonly #connect: (url: string) => Promise<Connection>;
  readonly #all: Endpoint[] = [];
  readonly #turns = new Map<string, number>();

  constructor(connect: (url: string) => Promise<Connection>) {
    this.#connect = connect;
  }

  get all(): readonly Endpoint[] {
    return this.#all;
  }

  async add(url: string): Promise<void> {
    const endpoint = new Endpoint(await this.#connect(url));
    this.#all.push(endpoint);
    if (!URL.canParse(endpoint.url)) throw new Error(`invalid URL ${JSON.stringify(endpoint.name)}`);
  }

  /** Each kind of request takes the endpoints in turn. If all are down, all are tried. */
  next(kind: string): Endpoint {
    const up = this.#all.filter(({ isUp }) => isUp);
    const usable = up.length > 0 ? up : this.#all;
    const turn = this.#turns.get(kind) ?? 0;
    this.#turns.set(kind, turn + 1);
    return usable[turn % usable.length] as Endpoint;
  }

  /** Adds the live nodes whose address leads to that very node of this cluster. Resolves with the IDs of the others. */
  async discover(view: ClusterOverview, signal: AbortSignal): Promise<string[]> {
    const nodes = view.members.filter(({ state, role }) => state === 'alive' && role === 'node');
    const missed = await Promise.all(
      nodes.map(async ({ id, httpAddress }) => {
        const urls = nodeUrls((this.#all[0] as Endpoint).url, httpAddress);
        const known = this.#all.map(({ url }) => url.replace(/\/\/(.*@)?localhost:/, '//$1127.0.0.1:'));
        if (urls.some((url) => known.includes(url))) return [];
        for (const url of urls) {
          const endpoint = new Endpoint(await this.#connect(url));
          const request = { ...clusterRequest, deadlineMs: probeDeadlineMs + 1_000, signal };
          const seen = dataOf<ClusterOverview>(await endpoint.send(request));
          if (seen?.self === id && seen.controlGroup?.id === view.controlGroup?.id) {
            this.#all.push(endpoint);
            return [];
          }
          await endpoint.close();
        }
        return [id];
      }),
    );
    return missed.flat();
  }

  async close(): Promise<void> {
    await Promise.all(this.#all.map((endpoint) => endpoint.close()));
  }
}
