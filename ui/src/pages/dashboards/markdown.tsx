/** Markdown and HTML from a dashboard file, without anything that runs, loads or submits. */
import DOMPurify from 'dompurify';
import { marked } from 'marked';
import { useContext, useLayoutEffect, useRef } from 'react';
import { useLocation } from 'wouter';
import { basePath } from '../../api/client.ts';
import { linkTarget } from './data/link_target.ts';
import { ShownDashboard } from './shown.ts';

const allowed = {
  ALLOWED_TAGS:
    'a b blockquote br center code dd del details div dl dt em font h1 h2 h3 h4 h5 h6 hr i img kbd li ol p pre s small span strong sub summary sup table tbody td tfoot th thead tr u ul'.split(
      ' ',
    ),
  ALLOWED_ATTR: 'href src alt title style align color colspan rowspan width height start'.split(' '),
  ALLOW_DATA_ATTR: false,
  ALLOW_ARIA_ATTR: false,
  RETURN_DOM_FRAGMENT: true as const,
};

function render(html: string, path: string, mayLinkTo: (href: string) => boolean): DocumentFragment {
  const fragment = DOMPurify.sanitize(html, allowed) ?? new DocumentFragment();
  // Loading an image would tell its host who views the dashboard.
  for (const image of fragment.querySelectorAll('img'))
    if (!image.getAttribute('src')?.startsWith('data:image/')) image.replaceWith(image.alt);
  for (const element of fragment.querySelectorAll('[style]'))
    if (/url|image|\\/i.test(element.getAttribute('style') ?? '')) element.removeAttribute('style');
  for (const link of fragment.querySelectorAll('a')) {
    const target = linkTarget(link.getAttribute('href') ?? '', path);
    if (target === undefined || ('href' in target && !mayLinkTo(target.href)))
      link.replaceWith(...link.childNodes);
    else if ('path' in target) link.href = basePath + target.path;
    else Object.assign(link, { target: '_blank', rel: 'noreferrer' });
  }
  return fragment;
}

export default function Markdown({ text, isHtml = false }: { text: string; isHtml?: boolean }) {
  const element = useRef<HTMLDivElement>(null);
  const [path] = useLocation();
  const { mayLinkTo } = useContext(ShownDashboard);
  useLayoutEffect(() => {
    element.current?.replaceChildren(render(isHtml ? text : marked(text, { async: false }), path, mayLinkTo));
  }, [text, isHtml, path, mayLinkTo]);
  return <div ref={element} className="markdown" />;
}
