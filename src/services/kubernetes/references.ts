/** Caches the Secrets and ConfigMaps that objects refer to. They are polled by name, so `get` is the only permission needed. */

import { errorText } from '../../lib/base/index.ts';
import type { ReferenceKind } from './http_settings.ts';

type Data = ReadonlyMap<string, string>;
/** Rejects with an error that has the HTTP `status`, if there was a response. */
type Get = (path: string) => Promise<{ readonly data?: Readonly<Record<string, string>> }>;

export class References {
  readonly #get: Get;
  #current = new Map<string, Promise<Data>>();
  #previous = new Map<string, Promise<Data>>();

  constructor(get: Get) {
    this.#get = get;
  }

  /** Makes the next reads go to the API server, and drops the entries that were not read since the last call. */
  expire(): void {
    this.#previous = this.#current;
    this.#current = new Map();
  }

  read(kind: ReferenceKind, namespace: string, name: string): Promise<Data> {
    const path = `/api/v1/namespaces/${namespace}/${kind.toLowerCase()}s/${name}`;
    const data = this.#current.get(path) ?? this.#fetch(kind, name, path);
    this.#current.set(path, data);
    return data;
  }

  async #fetch(kind: ReferenceKind, name: string, path: string): Promise<Data> {
    try {
      const { data = {} } = await this.#get(path);
      const encoding = kind === 'Secret' ? 'base64' : 'utf8';
      return new Map(
        Object.entries(data).map(([key, text]) => [key, Buffer.from(text, encoding).toString()]),
      );
    } catch (cause) {
      if ((cause as { status?: number }).status === 404) throw new Error(`${kind} ${name} does not exist`);
      // An outage of the API server must not remove jobs.
      const last = await this.#previous.get(path)?.catch(() => undefined);
      if (last !== undefined) return last;
      throw new Error(`failed to read ${kind} ${name}: ${errorText(cause)}`, { cause });
    }
  }
}
