/** Reads the machines of a provider that needs further requests for each, so that one bad machine does not hide the others. */
import { errorText } from '../../lib/base/index.ts';
import { type ApiError, failureOf, hasStatus } from './errors.ts';
import type { Meta } from './meta_labels.ts';
import type { ListedObject } from './polling.ts';
import type { DiscoveryDeps } from './refresh.ts';

/** After this many failures the provider is taken to be down, and the whole refresh fails. */
const failuresMax = 10;

/** The object is forbidden, deleted, or expired (460, at OVHcloud). Asking again would not help. */
export const isUnavailable = (error: unknown): boolean =>
  [403, 404, 460].some((status) => hasStatus(error, status));

export interface ObjectToRead {
  readonly id: string;
  readTargets(): Promise<readonly Meta[]>;
}

export class ObjectReader {
  readonly #mechanism: string;
  readonly #deps: DiscoveryDeps;
  #known = new Map<string, ListedObject>();

  constructor(mechanism: string, deps: DiscoveryDeps) {
    this.#mechanism = mechanism;
    this.#deps = deps;
  }

  /**
   * An unavailable object is skipped with a warning, as in Prometheus. After any other error, the object keeps its last
   * targets. Objects are read one at a time, because the account's other clients share its rate limit.
   */
  async read(
    objects: readonly ObjectToRead[],
    signal: AbortSignal,
    onFailure: (error: Error) => void,
  ): Promise<ListedObject[]> {
    const listed: ListedObject[] = [];
    const failures: ApiError[] = [];
    for (const { id, readTargets } of objects) {
      try {
        listed.push({ id, targets: await readTargets() });
      } catch (error) {
        if (signal.aborted) throw error;
        if (isUnavailable(error)) {
          const fields = { mechanism: this.#mechanism, id, err: errorText(error) };
          this.#deps.log.warn(fields, 'Service discovery skips a machine that it cannot read');
          continue;
        }
        if (failures.push(failureOf(`read ${id}`, error)) === failuresMax) throw error;
        listed.push(this.#known.get(id) ?? { id, targets: [], isUnread: true });
      }
    }
    for (const failure of failures) onFailure(failure);
    this.#known = new Map(listed.map((object) => [object.id, object]));
    return listed;
  }
}
