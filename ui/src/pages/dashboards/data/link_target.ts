/** Where a link from a dashboard file may lead. */

/** `path` is a page of this UI; `href` is elsewhere. Undefined for other schemes, and for Grafana's other pages. */
export function linkTarget(
  url: string,
  currentPath: string,
): { path: string } | { href: string } | undefined {
  const text = url.trim();
  if (/^(https?:\/\/|mailto:)/i.test(text)) return URL.canParse(text) ? { href: text } : undefined;
  if (text.startsWith('?')) return { path: currentPath + text };
  const [, uid, search = ''] =
    /^(?:\.{0,2}\/)*(?:[\w-]+\/)?d\/([\w~-][^/?#\\]*)[^?#]*(\?[^#]*)?/.exec(text) ?? [];
  return uid === undefined ? undefined : { path: `/d/${uid}${search}` };
}
