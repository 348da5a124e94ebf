/** Tracks the position in an HTML document across the literal text of a template. */

type State = 'text' | 'comment' | 'rawText' | 'tag' | 'beforeValue' | 'value';
type Language = 'plain' | 'url' | 'css' | 'script';

const rawTextElements: ReadonlySet<string> = new Set(['script', 'style', 'title', 'textarea']);
const urlAttribute =
  /^(?:href|action|formaction|background|cite|data|poster|longdesc|usemap|xmlns)$|src|ur[il]/;

export class HtmlContext {
  state: State = 'text';
  /** The delimiter of the current attribute value; empty if it is unquoted. */
  quote = '';
  /** The literal text so far of the current attribute value or raw text element. */
  content = '';
  #element = '';
  #attribute = '';

  get language(): Language {
    if (this.state === 'text') return 'plain';
    const name = this.state === 'rawText' ? this.#element : this.#attribute.replace(/^(?:data-|\w+:)/, '');
    if (name === 'style') return 'css';
    if (name === 'script' || name.startsWith('on')) return 'script';
    return urlAttribute.test(name) ? 'url' : 'plain';
  }

  /** Advances over literal text. Returns it as Go's html/template writes it: without comments, and a stray `<` escaped. */
  literal(text: string): string {
    let output = '';
    for (let rest = text; rest !== '';) {
      const [length, replacement = rest.slice(0, length)] = this.#step(rest);
      output += replacement;
      rest = rest.slice(length);
    }
    return output;
  }

  /** An action directly after `=` starts an unquoted value. */
  beginAction(): void {
    if (this.state === 'beforeValue') this.#beginValue('');
  }

  #beginValue(quote: string): void {
    this.state = 'value';
    this.quote = quote;
    this.content = '';
  }

  #step(text: string): [length: number, replacement?: string] {
    switch (this.state) {
      case 'text':
        return this.#text(text);
      case 'comment': {
        const end = text.indexOf('-->');
        if (end >= 0) this.state = 'text';
        return [end < 0 ? text.length : end + 3, ''];
      }
      case 'rawText':
        return [this.#content(text, text.search(new RegExp(`</${this.#element}`, 'i')), 'text')];
      case 'tag':
        return [this.#tag(text)];
      case 'beforeValue':
        if (/^\s/.test(text)) return [1];
        this.#beginValue(/^["']/.exec(text)?.[0] ?? '');
        return [this.quote.length];
      case 'value':
        return [
          this.#content(text, this.quote === '' ? text.search(/[\s>]/) : text.indexOf(this.quote), 'tag'),
        ];
    }
  }

  #text(text: string): [length: number, replacement?: string] {
    const start = text.indexOf('<');
    if (start !== 0) return [start < 0 ? text.length : start];
    if (text.startsWith('<!--')) {
      this.state = 'comment';
      return [4, ''];
    }
    const tag = /^<\/?[a-z][\w:-]*/i.exec(text)?.[0];
    if (tag === undefined) return /^<!doctype/i.test(text) ? [1] : [1, '&lt;'];
    this.state = 'tag';
    this.#element = tag.slice(1).toLowerCase();
    return [tag.length];
  }

  #tag(text: string): number {
    const name = /^[^\s=>"'/]+/.exec(text)?.[0];
    if (name !== undefined) this.#attribute = name.toLowerCase();
    else if (text.startsWith('=')) this.state = 'beforeValue';
    else if (text.startsWith('>')) {
      this.state = rawTextElements.has(this.#element) ? 'rawText' : 'text';
      this.content = '';
    }
    return name?.length ?? 1;
  }

  #content(text: string, end: number, next: State): number {
    if (end < 0) this.content += text;
    else this.state = next;
    return end < 0 ? text.length : end;
  }
}
