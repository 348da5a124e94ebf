import { createHash } from 'node:crypto';

/**
 * Gives each entry its `name`, or one derived from its URL. The name identifies the send position, so unlike in
 * Prometheus it does not depend on the other settings.
 */
export function withNames<T extends { readonly name: string; readonly url: string }>(
  configs: readonly T[],
): T[] {
  const seen = new Map<string, number>();
  return configs.map((config) => {
    if (config.name !== '') return config;
    // A password in the URL may be rotated.
    const url = config.url.replace(/^(\w+:\/\/)[^/]*@/, '$1');
    const hash = createHash('sha256').update(url).digest('hex').slice(0, 6);
    const count = (seen.get(hash) ?? 0) + 1;
    seen.set(hash, count);
    return { ...config, name: count === 1 ? hash : `${hash}-${count}` };
  });
}
