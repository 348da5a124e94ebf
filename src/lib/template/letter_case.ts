/**
 * Upper, lower and title case as in Go. strings.ToUpper and ToLower map one character to one, where JavaScript turns
 * `ß` into `SS`. `title` is that of golang.org/x/text/cases, which finds words by Unicode's rules.
 */

const isAscii = (text: string): boolean => /^[\0-\x7f]*$/.test(text);

/** The few letters with a title case of their own, such as `ǅ`, by their lower case. */
const titleLetters: ReadonlyMap<string, string> = new Map(
  Array.from('ǅǈǋǲᾈᾉᾊᾋᾌᾍᾎᾏᾘᾙᾚᾛᾜᾝᾞᾟᾨᾩᾪᾫᾬᾭᾮᾯᾼῌῼ', (char) => [char.toLowerCase(), char]),
);

export function toUpper(text: string): string {
  if (isAscii(text)) return text.toUpperCase();
  return text.replace(/\p{Changes_When_Uppercased}/gu, (char) => {
    const upper = char.toUpperCase();
    return upper.length === char.length ? upper : (titleLetters.get(char) ?? char);
  });
}

export function toLower(text: string): string {
  if (isAscii(text)) return text.toLowerCase();
  return text.replace(/\p{Changes_When_Lowercased}/gu, (char) => char.toLowerCase().slice(0, char.length));
}

function titleCase(char: string): string {
  if (!/\p{Changes_When_Titlecased}/u.test(char)) return char;
  const upper = char.toUpperCase();
  // `ß` becomes `Ss`, and the iota below a Greek letter stays there.
  const rest = (letters: string): string => letters.replace(/Ι$/, '\u0345').toLowerCase();
  return titleLetters.get(char.toLowerCase()) ?? upper.replace(/(?<=\p{Lu}).+/u, rest);
}

/** One of these, such as the dots of a host name, continues a word. Two in a row end it. */
const middle = /['.:·\u0387\u055f\u05f4‘’․‧︓﹒﹕＇．：]/v.source;
/** These scripts are written without spaces, and each of their letters is a word. */
const unspaced =
  /[\p{Ideographic}\p{sc=Hira}\p{sc=Kana}\p{sc=Thai}\p{sc=Laoo}\p{sc=Mymr}\p{sc=Khmr}\p{sc=Tale}\p{sc=Talu}\p{sc=Lana}\p{sc=Tavt}]/v
    .source;
/** Signs that Unicode counts as parts of words. */
const signs = /[\u00b8\u02c2-\u02d7\u02de-\u02ff\u055a-\u055c\u055e\u058a\u05f3\u066b\u19da\u202f]/v.source;
const inner = String.raw`[[\p{Alphabetic}--${unspaced}]\p{M}\p{Nd}\p{Pc}[\p{Cf}--\u200b]${signs}]`;
/** The first cased letter of a word, and the rest of it. */
const word = new RegExp(String.raw`(\p{Cased})((?:${middle}?${inner})*)`, 'gv');

/** Prometheus keeps the rest of each word as it is, and Alertmanager lowers it. */
export function title(text: string, rest: 'keep' | 'lower'): string {
  return text.replace(word, (_, first: string, others: string) => {
    // Whether a sigma is final depends on the letter before it.
    return titleCase(first) + (rest === 'keep' ? others : `a${others}`.toLowerCase().slice(1));
  });
}
