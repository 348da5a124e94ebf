/** Shows a page of the manual. The pages are built into the UI, so they open without the internet. */
import './runbook.css';
import { useQuery } from '@tanstack/react-query';
import DOMPurify from 'dompurify';
import { marked } from 'marked';
import { useLayoutEffect, useRef } from 'react';
import { basePath } from '../../api/client.ts';
import { Empty, Loaded } from '../../components/feedback.tsx';
import { httpUrl } from '../../lib/format.ts';
import { isRunbook, runbookLink } from '../../lib/runbooks.ts';
import { useParam } from '../../lib/url_state.ts';

const pages = import.meta.glob<string>('../../../../docs/{troubleshoot,operate,setup,use}/*.md', {
  query: '?raw',
  import: 'default',
});

function render(text: string, path: string): DocumentFragment {
  const fragment =
    DOMPurify.sanitize(marked(text, { async: false }), {
      RETURN_DOM_FRAGMENT: true,
      FORBID_TAGS: ['img'],
    }) ?? new DocumentFragment();
  for (const link of fragment.querySelectorAll('a')) {
    const { href } = new URL(link.getAttribute('href') ?? '', `manual:/${path}`);
    const page = href.replace('manual:/', '');
    if (isRunbook(page)) link.href = basePath + runbookLink(page);
    else if (httpUrl(href)) Object.assign(link, { target: '_blank', rel: 'noreferrer' });
    else link.replaceWith(...link.childNodes, ` (${page})`);
  }
  return fragment;
}

const anchorOf = ({ textContent }: Element) =>
  textContent
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-');

function Article({ text, path, anchor }: { text: string; path: string; anchor?: string }) {
  const element = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const fragment = render(text, path);
    const heading = [...fragment.querySelectorAll('h2, h3')].find((one) => anchorOf(one) === anchor);
    element.current?.replaceChildren(fragment);
    heading?.setAttribute('aria-current', 'location');
    (heading ?? element.current)?.scrollIntoView();
  }, [text, path, anchor]);
  return <article ref={element} className="card runbook" />;
}

export default function RunbookPage() {
  const [path = '', anchor] = useParam('page', 'docs/troubleshoot/alerts.md')[0].split('#');
  const query = useQuery({
    queryKey: ['runbook', path],
    queryFn: async () => ({ data: await pages[`../../../../${path}`]?.() }),
  });
  return (
    <Loaded query={query} what="the runbook">
      {(text) =>
        text ? (
          <Article text={text} path={path} anchor={anchor} />
        ) : (
          <Empty title="Runbook not found">Torchring's manual has no page {path}.</Empty>
        )
      }
    </Loaded>
  );
}
