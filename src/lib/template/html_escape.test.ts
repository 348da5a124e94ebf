import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { alertmanagerFunctions, compileTemplate } from './index.ts';

const html = (text: string, value: string): Promise<string> =>
  compileTemplate(
    text,
    alertmanagerFunctions(() => 0),
  ).execute(value, { html: true });

test('a value is escaped for its position', async () => {
  assert.equal(
    await html('{{ . }} {{ safeHtml . }} {{ html . }}<!-- {{ . }} -->', '<b>'),
    '&lt;b&gt; <b> &lt;b&gt;',
  );
  assert.equal(await html('<a href="/{{ . }}?q={{ . }}">', 'a b/&'), '<a href="/a%20b/&amp;?q=a%20b%2f%26">');
  assert.equal(await html('<a href="{{ . }}" {{ . }}>', 'javascript:x'), '<a href="#ZgotmplZ" ZgotmplZ>');
});

test('no value changes the markup around it', async () => {
  const page = `<title>@</title><style>a{top:@;b:url(@)}</style><script>f('@')</script><a id=@ title='@' href="@?@" onclick="f(@)" style="top:@">@</a>`;
  const markup = (text: string): string => text.replace(/[^<>"']/g, '');
  const values = fc.string({ unit: fc.constantFrom(...`<>"'&=\\/ \n\0a`, '</script>', '-->') });
  const property = fc.property(values, async (value) => {
    const output = await html(page.replaceAll('@', '{{ . }}'), value);
    assert.equal(markup(output), markup(page));
    assert.match(output, /<a id=\S+ title=/);
  });
  await fc.assert(property, { seed: 1 });
});
