/**
 * A target's URL as other machines can reach it: "localhost" is valid only on the node that scrapes it. Prometheus'
 * web/api/v1 does the same.
 */

const localHosts: ReadonlySet<string> = new Set(['localhost', '127.0.0.1', '[::1]']);

export interface ScrapingNode {
  /** Where others reach the node's API. */
  readonly externalUrl: string;
  /** Its listener. */
  readonly port: string;
}

/** `url` when its host is reachable as it is. */
export function globalUrl(url: string, { externalUrl, port }: ScrapingNode): string {
  const [, scheme = '', host = '', targetPort = '', rest = ''] =
    /^(https?:\/\/)(\[[^\]]*\]|[^/:]*)((?::\d+)?)(.*)$/.exec(url) ?? [];
  if (!localHosts.has(host) || !URL.canParse(externalUrl)) return url;
  const external = new URL(externalUrl);
  // A target that is the node itself gets the node's external URL.
  if (targetPort === `:${port}`) return `${external.protocol}//${external.host}${rest}`;
  return `${scheme}${external.hostname}${targetPort}${rest}`;
}
